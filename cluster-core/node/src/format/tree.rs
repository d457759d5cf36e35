//! What was written, read before it is known what it should be.
//!
//! Our types read from this alone, whatever the bytes were. Code that reads a type is made for each format
//! again, and with a visitor that takes everything it was half of all code in this crate; so each method here
//! gives a visitor only the one kind that it asks for.

use serde::de::value::{Error, MapDeserializer, SeqDeserializer};
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, Visitor};
use std::borrow::Cow;
use std::fmt;

#[derive(Debug)]
pub enum Tree<'de> {
    Nothing,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Float(f64),
    Text(Cow<'de, str>),
    Bytes(Cow<'de, [u8]>),
    List(Vec<Tree<'de>>),
    Map(Vec<(Tree<'de>, Tree<'de>)>),
}

impl<'de> Tree<'de> {
    fn other<T>(&self, wanted: &str) -> Result<T, Error> {
        Err(Error::custom(format_args!("{self:?} is no {wanted}")))
    }

    /// As a key of a JSON object a number is text.
    fn unsigned(self) -> Result<u64, Error> {
        match &self {
            Tree::Unsigned(number) => Ok(*number),
            Tree::Text(text) => text.parse().or_else(|_| self.other("number")),
            _ => self.other("number"),
        }
    }

    fn signed(self) -> Result<i64, Error> {
        match &self {
            Tree::Signed(number) => Ok(*number),
            Tree::Unsigned(number) => i64::try_from(*number).or_else(|_| self.other("number so small")),
            Tree::Text(text) => text.parse().or_else(|_| self.other("number")),
            _ => self.other("number"),
        }
    }

    fn list(self) -> Result<SeqDeserializer<std::vec::IntoIter<Tree<'de>>, Error>, Error> {
        match self {
            Tree::List(items) => Ok(SeqDeserializer::new(items.into_iter())),
            other => other.other("list"),
        }
    }

    fn map(self) -> Result<Entries<'de>, Error> {
        match self {
            Tree::Map(entries) => Ok(MapDeserializer::new(entries.into_iter())),
            other => other.other("map"),
        }
    }
}

type Entries<'de> = MapDeserializer<'de, std::vec::IntoIter<(Tree<'de>, Tree<'de>)>, Error>;

impl<'de> IntoDeserializer<'de, Error> for Tree<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

macro_rules! numbers {
    ($($method:ident $take:ident $visit:ident),*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit(self.$take()?)
        })*
    };
}

impl<'de> Deserializer<'de> for Tree<'de> {
    type Error = Error;

    numbers!(
        deserialize_u8 unsigned visit_u64, deserialize_u16 unsigned visit_u64,
        deserialize_u32 unsigned visit_u64, deserialize_u64 unsigned visit_u64,
        deserialize_i8 signed visit_i64, deserialize_i16 signed visit_i64,
        deserialize_i32 signed visit_i64, deserialize_i64 signed visit_i64
    );

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Nothing => visitor.visit_unit(),
            Tree::Bool(value) => visitor.visit_bool(value),
            Tree::Unsigned(number) => visitor.visit_u64(number),
            Tree::Signed(number) => visitor.visit_i64(number),
            Tree::Float(number) => visitor.visit_f64(number),
            Tree::Text(text) => visitor.visit_str(&text),
            Tree::Bytes(bytes) => visitor.visit_bytes(&bytes),
            Tree::List(_) => visitor.visit_seq(self.list()?),
            Tree::Map(_) => visitor.visit_map(self.map()?),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Bool(value) => visitor.visit_bool(value),
            other => other.other("truth"),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Text(text) => visitor.visit_str(&text),
            other => other.other("text"),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Text(text) => visitor.visit_string(text.into_owned()),
            other => other.other("text"),
        }
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_byte_buf(visitor)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Bytes(bytes) => visitor.visit_byte_buf(bytes.into_owned()),
            // JSON has no other way.
            other => visitor.visit_seq(other.list()?),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Nothing => visitor.visit_none(),
            other => visitor.visit_some(other),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.list()?)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.list()?)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(self.list()?)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.map()?)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.map()?)
    }

    /// A name, or a map of one: the name and what it has.
    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Text(_) => visitor.visit_enum(Variant { name: self, has: Tree::Nothing }),
            Tree::Map(mut entries) if entries.len() == 1 => match entries.pop() {
                Some((name, has)) => visitor.visit_enum(Variant { name, has }),
                None => Tree::Nothing.other("variant"),
            },
            other => other.other("variant"),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! { f32 f64 char unit unit_struct }
}

struct Variant<'de> {
    name: Tree<'de>,
    has: Tree<'de>,
}

impl<'de> de::EnumAccess<'de> for Variant<'de> {
    type Error = Error;
    type Variant = Tree<'de>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Tree<'de>), Error> {
        Ok((seed.deserialize(self.name)?, self.has))
    }
}

impl<'de> de::VariantAccess<'de> for Tree<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.list()?)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.map()?)
    }
}

impl<'de> Deserialize<'de> for Tree<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Anything)
    }
}

struct Anything;

/// The length that bytes claim is not believed beyond that of a struct.
fn room(claimed: Option<usize>) -> usize {
    claimed.unwrap_or(0).min(32)
}

macro_rules! takes {
    ($($method:ident($kind:ty) $tree:expr;)*) => {
        $(fn $method<E: de::Error>(self, value: $kind) -> Result<Tree<'de>, E> {
            Ok($tree(value))
        })*
    };
}

impl<'de> Visitor<'de> for Anything {
    type Value = Tree<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("anything")
    }

    takes! {
        visit_bool(bool) Tree::Bool;
        visit_u64(u64) Tree::Unsigned;
        visit_i64(i64) Tree::Signed;
        visit_f64(f64) Tree::Float;
        visit_borrowed_str(&'de str) |text| Tree::Text(Cow::Borrowed(text));
        visit_str(&str) |text: &str| Tree::Text(Cow::Owned(text.to_owned()));
        visit_string(String) |text| Tree::Text(Cow::Owned(text));
        visit_borrowed_bytes(&'de [u8]) |bytes| Tree::Bytes(Cow::Borrowed(bytes));
        visit_bytes(&[u8]) |bytes: &[u8]| Tree::Bytes(Cow::Owned(bytes.to_owned()));
        visit_byte_buf(Vec<u8>) |bytes| Tree::Bytes(Cow::Owned(bytes));
    }

    fn visit_unit<E: de::Error>(self) -> Result<Tree<'de>, E> {
        Ok(Tree::Nothing)
    }

    fn visit_none<E: de::Error>(self) -> Result<Tree<'de>, E> {
        Ok(Tree::Nothing)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Tree<'de>, D::Error> {
        deserializer.deserialize_any(Anything)
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut items: A) -> Result<Tree<'de>, A::Error> {
        let mut list = Vec::with_capacity(room(items.size_hint()));
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Tree::List(list))
    }

    fn visit_map<A: de::MapAccess<'de>>(self, mut entries: A) -> Result<Tree<'de>, A::Error> {
        let mut map = Vec::with_capacity(room(entries.size_hint()));
        while let Some(entry) = entries.next_entry()? {
            map.push(entry);
        }
        Ok(Tree::Map(map))
    }
}
