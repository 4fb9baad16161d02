//! Passes raft-rs's log lines to the driver, as text.

use crate::abi::{Slice, WriteLog};
use slog::{Drain, KV, Key, Level, Logger, OwnedKVList, Record, Serializer};
use std::fmt::{Arguments, Write};

struct ToCallback {
    write: WriteLog,
    level_max: u8,
}

struct Pairs(String);

impl Serializer for Pairs {
    fn emit_arguments(&mut self, key: Key, value: &Arguments) -> slog::Result {
        write!(self.0, " {}={}", key, value).map_err(|_| slog::Error::Other)
    }
}

impl Drain for ToCallback {
    type Ok = ();
    type Err = slog::Never;

    fn log(&self, record: &Record, values: &OwnedKVList) -> Result<(), slog::Never> {
        let level = match record.level() {
            Level::Critical | Level::Error => 0,
            Level::Warning => 1,
            Level::Info => 2,
            Level::Debug | Level::Trace => 3,
        };
        // Filter before formatting: raft-rs logs on its hottest paths.
        if level > self.level_max {
            return Ok(());
        }
        let mut text = Pairs(record.msg().to_string());
        // Writing to a String does not fail.
        let _ = record.kv().serialize(record, &mut text);
        let _ = values.serialize(record, &mut text);
        (self.write)(level, Slice::of(text.0.as_bytes()));
        Ok(())
    }
}

pub fn to_callback(write: WriteLog, level_max: u64) -> Logger {
    Logger::root(ToCallback { write, level_max: level_max as u8 }, slog::o!())
}
