//! Keeps each event of the log on one line, whatever a request has put into its fields.

use rhapsody_text::printable;
use std::io::{Result, Write};

/// Relies on `tracing_subscriber::fmt`, which passes each formatted event in a single write.
pub struct OneLine<W>(pub W);

impl<W: Write> Write for OneLine<W> {
    fn write(&mut self, event: &[u8]) -> Result<usize> {
        let text = String::from_utf8_lossy(event);
        self.0.write_all(format!("{}\n", printable::line(text.trim_end_matches('\n'))).as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> Result<()> {
        self.0.flush()
    }
}

#[test]
fn a_field_makes_no_line_of_its_own() {
    let mut log = OneLine(Vec::new());
    log.write_all(b"user=a\nERROR forged\x1b\n").unwrap();
    assert_eq!(log.0, b"user=a\\nERROR forged\\u001b\n");
}
