//! Serves the keys of SQLite or LMDB over HTTP, one request at a time.

use heed::types::Str;
use heed::{CommitOrAbort, Database, Env, EnvFlags, EnvOpenOptions};
use rusqlite::{Connection, OptionalExtension};
use std::fs::{self, File};
use tiny_http::{Method, Response, Server};

const FOLDER: &str = "/tmp/store";

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

enum Engine {
    Sqlite(Connection),
    Lmdb(Env, Database<'static, Str, Str>),
}

impl Engine {
    fn sqlite(journal: &str, synchronous: &str) -> Result<Self> {
        let connection = Connection::open(format!("{FOLDER}/db"))?;
        connection.pragma_update(None, "synchronous", "extra")?;
        let mode: String = connection.pragma_update_and_check(None, "journal_mode", journal, |row| row.get(0))?;
        assert_eq!(mode, journal);
        connection.execute_batch("create table if not exists pairs(key text primary key, value text)")?;
        connection.pragma_update(None, "synchronous", synchronous)?;
        Ok(Self::Sqlite(connection))
    }

    fn lmdb(mut flags: EnvFlags, syncs: bool) -> Result<Self> {
        flags.set(EnvFlags::NO_SYNC, !syncs);
        // SAFETY: Only this process opens the folder, and only once.
        let env = unsafe { EnvOpenOptions::new().flags(flags).map_size(16 << 20).open(FOLDER) }?;
        let created = env.create_databases_and_commit(env.write_txn()?, |opener, transaction| {
            opener.create_database::<Str, Str>(transaction, None).map(CommitOrAbort::<_, ()>::Commit)
        });
        let pairs = created?.unwrap_commit();
        env.force_sync()?;
        Ok(Self::Lmdb(env, pairs))
    }

    fn get(&self, key: &str) -> Result<Option<String>> {
        Ok(match self {
            Self::Sqlite(connection) => {
                connection.query_row("select value from pairs where key = ?", [key], |row| row.get(0)).optional()?
            }
            Self::Lmdb(env, pairs) => pairs.get(&*env.read_txn()?, key)?.map(Into::into),
        })
    }

    fn put(&self, key: &str, value: &str) -> Result<()> {
        match self {
            Self::Sqlite(connection) => _ = connection.execute("replace into pairs values(?, ?)", [key, value])?,
            Self::Lmdb(env, pairs) => {
                let mut transaction = env.write_txn()?;
                pairs.put(&mut transaction, key, value)?;
                transaction.commit()?;
            }
        }
        Ok(())
    }
}

fn main() -> Result<()> {
    let args = Vec::from_iter(std::env::args().skip(1));
    fs::create_dir_all(FOLDER)?;
    let engine = match Vec::from_iter(args.iter().map(String::as_str))[..] {
        [syncs, "sqlite", journal, level] => Engine::sqlite(journal, if syncs.parse()? { level } else { "off" })?,
        [syncs, "lmdb"] => Engine::lmdb(EnvFlags::empty(), syncs.parse()?)?,
        [syncs, "lmdb", "writemap"] => Engine::lmdb(EnvFlags::WRITE_MAP, syncs.parse()?)?,
        _ => return Err("expected the arguments of cluster.toml".into()),
    };
    [FOLDER, "/tmp"].iter().try_for_each(|folder| File::open(folder)?.sync_all())?;
    for mut request in Server::http("0.0.0.0:80")?.incoming_requests() {
        let Ok(value) = std::io::read_to_string(request.as_reader()) else { continue };
        let answer = match request.method() {
            Method::Get => engine.get(request.url())?.unwrap_or_default(),
            _ if Some(value.len()) != request.body_length() => continue,
            _ => engine.put(request.url(), &value).map(|()| String::new())?,
        };
        drop(request.respond(Response::from_string(answer)));
    }
    Ok(())
}
