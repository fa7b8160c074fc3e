//! A file with one line of JSON for each record.

use std::fs::File;
use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::switches::is_on;

#[derive(Clone)]
pub struct Journal {
    file: Arc<File>,
    /// The lines that are not in the file yet.
    buffer: Arc<Mutex<String>>,
}

impl Journal {
    /// Also returns the records, and cuts the file at the first torn one.
    pub fn open<R: DeserializeOwned>(name: &str) -> io::Result<(Self, Vec<R>)> {
        let mut file = File::options().read(true).append(true).create(true).open(format!("/tmp/{name}"))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;

        let mut records = Vec::new();
        let mut intact_length = 0;
        for line in String::from_utf8_lossy(&bytes).split_inclusive('\n') {
            let Some(Ok(record)) = line.strip_suffix('\n').map(serde_json::from_str) else { break };
            records.push(record);
            intact_length += line.len() as u64;
        }

        file.set_len(intact_length)?;
        file.sync_all()?;
        File::open("/tmp")?.sync_all()?;
        Ok((Self { file: Arc::new(file), buffer: Arc::default() }, records))
    }

    pub fn clear(&self) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.sync_all()
    }

    /// Adds a record to the buffer.
    pub fn add(&self, record: &impl Serialize) {
        *self.buffer.lock().unwrap() += &(serde_json::to_string(record).unwrap() + "\n");
    }

    /// Writes the buffer. A failure ends the process, because the end of the file is unknown after it.
    pub fn flush(&self) {
        let mut buffer = self.buffer.lock().unwrap();
        exit_on_error(self.file.as_ref().write_all(buffer.as_bytes()));
        buffer.clear();
    }

    pub fn sync_blocking(&self) {
        self.flush();
        exit_on_error(self.file.sync_data());
    }

    pub async fn sync(&self) {
        if is_on("async") {
            let journal = self.clone();
            tokio::task::spawn_blocking(move || journal.sync_blocking()).await.unwrap();
        } else {
            self.sync_blocking();
        }
    }
}

fn exit_on_error(result: io::Result<()>) {
    if let Err(error) = result {
        eprintln!("cannot save a record: {error}");
        std::process::exit(1);
    }
}
