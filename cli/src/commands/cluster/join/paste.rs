//! Reads a join token, which mail may have spread over several lines.

use crate::failure::Failure;
use rhapsody_requests::join::token::{INPUT_BYTES_MAX, Token};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, tcgetattr, tcsetattr};
use std::io::{self, BufRead, IsTerminal, Stdin};

/// A paste has ended when nothing arrives for this long.
const PAUSE: Timespec = Timespec { tv_sec: 0, tv_nsec: 400_000_000 };
const CTRL_C: u8 = 3;
const CTRL_D: u8 = 4;
const CTRL_U: u8 = 21;
const DELETE: u8 = 127;

/// Returns the token as it was issued, or else the input, which pcsd then refuses.
pub fn read_token() -> Result<String, Failure> {
    let stdin = io::stdin();
    let input = if stdin.is_terminal() { from_terminal(&stdin) } else { from_pipe(stdin.lock()) };
    let input = input.map_err(|error| Failure::Message(format!("cannot read the join token: {error}")))?;
    if input.trim().is_empty() {
        return Err(Failure::message("a join token is needed, give it on stdin"));
    }
    Ok(Token::find(&input).map_or(input, |(_, text)| text))
}

/// It stops at the end of the token, because the writer may keep the pipe open.
fn from_pipe(pipe: impl BufRead) -> io::Result<String> {
    let mut input = String::new();
    for line in pipe.take(INPUT_BYTES_MAX as u64).split(b'\n') {
        input.extend([&String::from_utf8_lossy(&line?), "\n"]);
        if Token::find(&input).is_some() {
            break;
        }
    }
    Ok(input)
}

/// It takes all that is pasted, without an echo. The shell would run the rest.
fn from_terminal(terminal: &Stdin) -> io::Result<String> {
    let usual = tcgetattr(terminal)?;
    let mut hidden = usual.clone();
    // A signal would leave the terminal without its echo.
    hidden.local_modes -= LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG;
    (hidden.special_codes[SpecialCodeIndex::VMIN], hidden.special_codes[SpecialCodeIndex::VTIME]) = (1, 0);
    tcsetattr(terminal, OptionalActions::Now, &hidden)?;
    eprint!("Join token: ");
    let input = read_pastes(terminal);
    eprintln!();
    tcsetattr(terminal, OptionalActions::Flush, &usual)?;
    input
}

fn read_pastes(terminal: &Stdin) -> io::Result<String> {
    let (mut bytes, mut buffer, mut judged) = (Vec::new(), [0; 4096], 0);
    while bytes.len() < INPUT_BYTES_MAX {
        let count = rustix::io::read(terminal, &mut buffer)?;
        for byte in &buffer[..count] {
            match *byte {
                CTRL_C => return Err(io::Error::other("it was cancelled")),
                CTRL_U => bytes.clear(),
                DELETE => _ = bytes.pop(),
                byte => bytes.push(byte),
            }
        }
        if count == 0 || bytes.contains(&CTRL_D) {
            break;
        }
        let is_pasting = poll(&mut [PollFd::new(terminal, PollFlags::IN)], Some(&PAUSE))? > 0;
        if !is_pasting && bytes.ends_with(b"\n") {
            let is_only_enter = bytes.get(judged..).unwrap_or_default().trim_ascii().is_empty();
            if is_only_enter || !Token::is_cut(&String::from_utf8_lossy(&bytes)) {
                break;
            }
            judged = bytes.len();
            eprint!("\nThe rest of the token: ");
        }
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
