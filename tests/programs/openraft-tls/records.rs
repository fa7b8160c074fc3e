//! A table of records in SQLite. Each has a checksum, because SQLite does not notice a changed byte.

use std::fs::{self, File};
use std::io;

use rusqlite::Connection;
use serde::Serialize;
use serde::de::DeserializeOwned;

const FOLDER: &str = "/tmp/data";

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub struct Records(Connection);

impl Records {
    /// Returns the saved records.
    pub fn read<T: DeserializeOwned>() -> io::Result<Vec<T>> {
        Self::open().and_then(|table| table.select()).map_err(io::Error::other)
    }

    /// Replaces all records at once. Blocks until that is durable.
    pub fn replace<T: Serialize>(records: &[T]) -> io::Result<Self> {
        let mut table = Self::open().map_err(io::Error::other)?;
        table.insert("delete from records", records).map_err(io::Error::other)?;
        Ok(table)
    }

    /// Blocks until the records are durable.
    pub fn append<T: Serialize>(&mut self, records: &[T]) -> io::Result<()> {
        self.insert("", records).map_err(io::Error::other)
    }

    fn open() -> Result<Self> {
        fs::create_dir_all(FOLDER)?;
        File::open("/tmp")?.sync_all()?;
        let connection = Connection::open(format!("{FOLDER}/db"))?;
        connection.pragma_update(None, "journal_mode", std::env::var("JOURNAL")?)?;
        connection.pragma_update(None, "synchronous", std::env::var("SYNCHRONOUS")?)?;
        connection.execute_batch("create table if not exists records(checksum, json)")?;
        Ok(Self(connection))
    }

    fn select<T: DeserializeOwned>(&self) -> Result<Vec<T>> {
        let mut query = self.0.prepare("select checksum, json from records order by rowid")?;
        let rows = query.query_and_then([], |row| match <(u32, String)>::try_from(row)? {
            (checksum, json) if checksum == crc32fast::hash(json.as_bytes()) => Ok(serde_json::from_str(&json)?),
            _ => Err("a record of the log is damaged".into()),
        });
        rows?.collect()
    }

    /// Runs a statement and adds records, in one transaction.
    fn insert<T: Serialize>(&mut self, first: &str, records: &[T]) -> Result<()> {
        let transaction = self.0.transaction()?;
        transaction.execute_batch(first)?;
        for record in records {
            let json = serde_json::to_string(record)?;
            transaction.execute("insert into records values(?, ?)", (crc32fast::hash(json.as_bytes()), json))?;
        }
        Ok(transaction.commit()?)
    }
}
