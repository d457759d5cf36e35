//! D-Bus messages, marshalled by `zvariant`: calls with string arguments, their replies, and signals.

use anyhow::{Context as _, ensure};
use serde::Serialize;
use zvariant::serialized::{Context, Data};
use zvariant::{Endian, OwnedValue, Signature, Structure, StructureBuilder, Type, Value};

/// The part of a header that gives the length of the whole message.
pub const PREFIX_BYTES: usize = 16;
/// systemd's replies have a few hundred bytes.
const MESSAGE_BYTES_MAX: usize = 1 << 20;

// Values in the fixed part of a header.
const LITTLE_ENDIAN: u8 = b'l';
const BIG_ENDIAN: u8 = b'B';
const METHOD_CALL: u8 = 1;
const NO_FLAGS: u8 = 0;
const PROTOCOL_VERSION: u8 = 1;
/// The header is padded to a multiple of this many bytes.
const BODY_ALIGNMENT: usize = 8;

/// Codes of the header fields.
mod field {
    pub const PATH: u8 = 1;
    pub const INTERFACE: u8 = 2;
    pub const MEMBER: u8 = 3;
    pub const ERROR_NAME: u8 = 4;
    pub const REPLY_SERIAL: u8 = 5;
    pub const DESTINATION: u8 = 6;
    pub const SIGNATURE: u8 = 8;
}

/// Byte order, message type, flags, protocol version, length of the body, serial, fields.
type Header<Fields> = (u8, u8, u8, u8, u32, u32, Fields);

/// The destination of a call.
#[derive(Clone, Copy)]
pub struct Object<'a> {
    pub service: &'a str,
    pub path: &'a str,
    pub interface: &'a str,
}

/// A received reply or signal.
#[derive(Debug, Default)]
pub struct Message {
    /// The serial of the call that this replies to; 0 for a signal.
    pub reply_serial: u32,
    /// The name of a signal.
    pub member: String,
    /// The object that a signal is about.
    pub path: String,
    /// The name of the error, if the call failed.
    pub error: Option<String>,
    body: Option<OwnedValue>,
}

/// A header field. `Value` would put parentheses around the signature of several arguments.
#[derive(Serialize)]
struct Variant<'a> {
    signature: Signature,
    value: &'a str,
}

impl Type for Variant<'_> {
    const SIGNATURE: &'static Signature = &Signature::Variant;
}

/// Encodes a call of the method `member`.
pub fn encode_call(serial: u32, object: Object, member: &str, args: &[&str]) -> anyhow::Result<Vec<u8>> {
    let context = Context::new_dbus(Endian::Little, 0);
    let mut body = Vec::new();
    if !args.is_empty() {
        let args =
            args.iter().fold(StructureBuilder::new(), |builder, arg| builder.add_field(*arg)).build()?;
        body = zvariant::to_bytes(context, &args)?.to_vec();
    }
    let signature = "s".repeat(args.len());
    let fields = [
        (field::PATH, Signature::ObjectPath, object.path),
        (field::INTERFACE, Signature::Str, object.interface),
        (field::MEMBER, Signature::Str, member),
        (field::DESTINATION, Signature::Str, object.service),
        (field::SIGNATURE, Signature::Signature, &signature),
    ];
    let fields = fields.map(|(code, signature, value)| (code, Variant { signature, value }));
    let body_bytes = u32::try_from(body.len())?;
    let header: Header<_> =
        (LITTLE_ENDIAN, METHOD_CALL, NO_FLAGS, PROTOCOL_VERSION, body_bytes, serial, &fields[..]);
    let mut bytes = zvariant::to_bytes(context, &header)?.to_vec();
    bytes.resize(bytes.len().next_multiple_of(BODY_ALIGNMENT), 0);
    bytes.extend(body);
    Ok(bytes)
}

/// Each message names its own byte order, which need not be that of the call.
fn context(message: &[u8]) -> anyhow::Result<Context> {
    match message.first().copied() {
        Some(LITTLE_ENDIAN) => Ok(Context::new_dbus(Endian::Little, 0)),
        Some(BIG_ENDIAN) => Ok(Context::new_dbus(Endian::Big, 0)),
        _ => anyhow::bail!("not a D-Bus message"),
    }
}

/// The length of the message that begins with `prefix`.
pub fn length(prefix: &[u8]) -> anyhow::Result<usize> {
    // The array of the fields begins with its length in bytes.
    let ((.., body, _, fields), _): (Header<u32>, _) = Data::new(prefix, context(prefix)?).deserialize()?;
    ensure!(body.max(fields) as usize <= MESSAGE_BYTES_MAX, "a D-Bus message is too long");
    Ok(PREFIX_BYTES + (fields as usize).next_multiple_of(BODY_ALIGNMENT) + body as usize)
}

impl Message {
    pub fn decode(bytes: &[u8]) -> anyhow::Result<Message> {
        let context = context(bytes)?;
        let header = Data::new(bytes, context);
        let ((.., fields), end): (Header<Vec<(u8, Value)>>, _) = header.deserialize()?;
        let body =
            bytes.get(end.next_multiple_of(BODY_ALIGNMENT)..).context("a D-Bus message is cut short")?;
        let body = Data::new(body, context);
        let mut message = Message::default();
        for field in fields {
            match field {
                (field::MEMBER, Value::Str(name)) => message.member = name.to_string(),
                (field::PATH, Value::ObjectPath(path)) => message.path = path.to_string(),
                (field::ERROR_NAME, Value::Str(name)) => message.error = Some(name.to_string()),
                (field::REPLY_SERIAL, Value::U32(serial)) => message.reply_serial = serial,
                (field::SIGNATURE, Value::Signature(signature)) => {
                    // A body that is empty, or refers to a file descriptor, has no value here.
                    let values = body.deserialize_for_dynamic_signature::<_, Structure>(signature);
                    message.body = values.and_then(|(values, _)| values.try_into()).ok();
                }
                _ => {}
            }
        }
        Ok(message)
    }

    /// Whether this is a reply to the call with this serial, and no error.
    pub fn is_success_of(&self, serial: u32) -> bool {
        self.reply_serial == serial && self.error.is_none()
    }

    /// The first value, looking inside variants and structures.
    fn first(&self) -> Option<&Value<'static>> {
        let mut value = self.body.as_deref()?;
        loop {
            value = match value {
                Value::Value(inner) => inner,
                Value::Structure(structure) => structure.fields().first()?,
                _ => return Some(value),
            };
        }
    }

    /// The first value, if it is a string or a path.
    pub fn text(&self) -> Option<String> {
        match self.first()? {
            Value::Str(text) => Some(text.to_string()),
            Value::ObjectPath(path) => Some(path.to_string()),
            _ => None,
        }
    }

    /// The value at this position, if it is a string.
    pub fn text_at(&self, position: usize) -> Option<&str> {
        let Value::Structure(values) = self.body.as_deref()? else { return None };
        values.fields().get(position)?.downcast_ref().ok()
    }

    /// The first value, if it is an array of strings.
    pub fn texts(&self) -> Option<Vec<String>> {
        self.first()?.try_clone().ok()?.try_into().ok()
    }

    /// The first value, if it is a time.
    pub(crate) fn microseconds(&self) -> Option<u64> {
        if let Value::U64(number) = self.first()? { Some(*number) } else { None }
    }

    /// The first value, if it is a number or a boolean.
    pub fn number(&self) -> Option<u32> {
        match self.first()? {
            Value::U32(number) => Some(*number),
            Value::Bool(flag) => Some(u32::from(*flag)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OBJECT: Object = Object { service: "a.b", path: "/a", interface: "a.b.C" };

    /// A big-endian reply to call 1, with one variant.
    fn reply(value: Value) -> Vec<u8> {
        let body = zvariant::to_bytes(Context::new_dbus(Endian::Big, 0), &value).unwrap();
        let parts: [&[u8]; 7] = [
            b"B\x02\0\x01", // byte order, METHOD_RETURN, flags, version
            &(body.len() as u32).to_be_bytes(),
            b"\0\0\0\x09",            // serial
            b"\0\0\0\x0f",            // length of the fields
            b"\x05\x01u\0\0\0\0\x01", // REPLY_SERIAL: 1
            b"\x08\x01g\0\x01v\0\0",  // SIGNATURE: "v", and padding
            &body,
        ];
        parts.concat()
    }

    #[test]
    fn a_call_is_read_back() {
        for args in [&[][..], &["x.service"], &["x.service", "replace"]] {
            let bytes = encode_call(7, OBJECT, "Start", args).unwrap();
            assert_eq!(length(&bytes[..PREFIX_BYTES]).unwrap(), bytes.len());
            assert!(!bytes.windows(2).any(|pair| pair == b"(s"));
            let message = Message::decode(&bytes).unwrap();
            assert_eq!(message.member, "Start");
            assert_eq!((message.text().as_deref(), message.number()), (args.first().copied(), None));
        }
    }

    #[test]
    fn properties_are_read_from_a_big_endian_reply() {
        let read = |value| Message::decode(&reply(value)).unwrap();
        assert_eq!(read("ab".into()).reply_serial, 1);
        assert_eq!(read("ab".into()).text().as_deref(), Some("ab"));
        assert_eq!(read((5u32, "/").into()).number(), Some(5));
        assert_eq!(read(true.into()).number(), Some(1));
        assert_eq!(read(vec!["ab", "c"].into()).texts().unwrap(), ["ab", "c"]);
    }

    #[test]
    fn a_truncated_reply_has_no_value() {
        let bytes = reply(vec!["ab", "c"].into());
        // The last byte only terminates a string.
        for end in 0..bytes.len() - 1 {
            assert_eq!(
                Message::decode(&bytes[..end]).ok().and_then(|message| message.texts()),
                None,
                "{end}"
            );
        }
    }
}
