//! An untyped value tree, from which all of this crate's types are deserialized.
//!
//! Serde generates the code that reads a type once for each format. With deserializers that may call any method of a
//! visitor, that would be half of this crate's code. So JSON and MessagePack are both parsed into a [`Tree`] first, and
//! each method here calls only the one visitor method that matches the requested type.

use serde::de::value::{Error, MapDeserializer, SeqDeserializer};
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, Visitor};
use std::borrow::Cow;
use std::fmt;

/// A value of JSON or MessagePack. Text and bytes borrow from the input where the format allows that.
#[derive(Debug, Clone)]
pub enum Tree<'de> {
    Null,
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
    fn mismatch<T>(&self, expected: &str) -> Result<T, Error> {
        Err(Error::custom(format_args!("{self:?} is no {expected}")))
    }

    /// Also accepts text, because JSON writes a number as a string where it is the key of an object.
    fn into_u64(self) -> Result<u64, Error> {
        match &self {
            Tree::Unsigned(number) => Ok(*number),
            Tree::Text(text) => text.parse().or_else(|_| self.mismatch("number")),
            _ => self.mismatch("number"),
        }
    }

    fn into_i64(self) -> Result<i64, Error> {
        match &self {
            Tree::Signed(number) => Ok(*number),
            Tree::Unsigned(number) => {
                i64::try_from(*number).or_else(|_| self.mismatch("signed 64-bit number"))
            }
            Tree::Text(text) => text.parse().or_else(|_| self.mismatch("number")),
            _ => self.mismatch("number"),
        }
    }

    fn into_items(self) -> Result<Items<'de>, Error> {
        match self {
            Tree::List(items) => Ok(SeqDeserializer::new(items.into_iter())),
            other => other.mismatch("list"),
        }
    }

    fn into_entries(self) -> Result<Entries<'de>, Error> {
        match self {
            Tree::Map(entries) => Ok(MapDeserializer::new(entries.into_iter())),
            other => other.mismatch("map"),
        }
    }
}

type Items<'de> = SeqDeserializer<std::vec::IntoIter<Tree<'de>>, Error>;
type Entries<'de> = MapDeserializer<'de, std::vec::IntoIter<(Tree<'de>, Tree<'de>)>, Error>;

impl<'de> IntoDeserializer<'de, Error> for Tree<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Implements methods for integers, each from its name, the conversion of the tree, and the visitor's method.
macro_rules! deserialize_integers {
    ($($method:ident $convert:ident $visit:ident),*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit(self.$convert()?)
        })*
    };
}

impl<'de> Deserializer<'de> for Tree<'de> {
    type Error = Error;

    deserialize_integers!(
        deserialize_u8 into_u64 visit_u64, deserialize_u16 into_u64 visit_u64,
        deserialize_u32 into_u64 visit_u64, deserialize_u64 into_u64 visit_u64,
        deserialize_i8 into_i64 visit_i64, deserialize_i16 into_i64 visit_i64,
        deserialize_i32 into_i64 visit_i64, deserialize_i64 into_i64 visit_i64
    );

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Null => visitor.visit_unit(),
            Tree::Bool(value) => visitor.visit_bool(value),
            Tree::Unsigned(number) => visitor.visit_u64(number),
            Tree::Signed(number) => visitor.visit_i64(number),
            Tree::Float(number) => visitor.visit_f64(number),
            Tree::Text(text) => visitor.visit_str(&text),
            Tree::Bytes(bytes) => visitor.visit_bytes(&bytes),
            Tree::List(_) => visitor.visit_seq(self.into_items()?),
            Tree::Map(_) => visitor.visit_map(self.into_entries()?),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Bool(value) => visitor.visit_bool(value),
            other => other.mismatch("boolean"),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Text(text) => visitor.visit_str(&text),
            other => other.mismatch("text"),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Text(text) => visitor.visit_string(text.into_owned()),
            other => other.mismatch("text"),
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
            // JSON can only represent bytes as a list of numbers.
            other => visitor.visit_seq(other.into_items()?),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Null => visitor.visit_none(),
            other => visitor.visit_some(other),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.into_items()?)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.into_items()?)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(self.into_items()?)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.into_entries()?)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.into_entries()?)
    }

    /// A variant is either its name, or a map with one entry from its name to its content.
    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        match self {
            Tree::Text(_) => visitor.visit_enum(Variant { name: self, content: Tree::Null }),
            Tree::Map(mut entries) if entries.len() == 1 => {
                let (name, content) = entries.remove(0);
                visitor.visit_enum(Variant { name, content })
            }
            other => other.mismatch("variant"),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! { f32 f64 char unit unit_struct }
}

struct Variant<'de> {
    name: Tree<'de>,
    content: Tree<'de>,
}

impl<'de> de::EnumAccess<'de> for Variant<'de> {
    type Error = Error;
    type Variant = Tree<'de>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Tree<'de>), Error> {
        Ok((seed.deserialize(self.name)?, self.content))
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
        visitor.visit_seq(self.into_items()?)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.into_entries()?)
    }
}

impl<'de> Deserialize<'de> for Tree<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

/// The length that an input claims is untrusted, so no more is reserved than a large struct has fields.
const INITIAL_CAPACITY_MAX: usize = 32;

fn initial_capacity(claimed: Option<usize>) -> usize {
    claimed.unwrap_or(0).min(INITIAL_CAPACITY_MAX)
}

/// Implements a visitor's methods, each from its name, the type of the value, and a function that makes the tree.
macro_rules! visit_scalars {
    ($($method:ident($kind:ty) $tree:expr;)*) => {
        $(fn $method<E: de::Error>(self, value: $kind) -> Result<Tree<'de>, E> {
            Ok($tree(value))
        })*
    };
}

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("anything")
    }

    visit_scalars! {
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
        Ok(Tree::Null)
    }

    fn visit_none<E: de::Error>(self) -> Result<Tree<'de>, E> {
        Ok(Tree::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Tree<'de>, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut items: A) -> Result<Tree<'de>, A::Error> {
        let mut list = Vec::with_capacity(initial_capacity(items.size_hint()));
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Tree::List(list))
    }

    fn visit_map<A: de::MapAccess<'de>>(self, mut entries: A) -> Result<Tree<'de>, A::Error> {
        let mut map = Vec::with_capacity(initial_capacity(entries.size_hint()));
        while let Some(entry) = entries.next_entry()? {
            map.push(entry);
        }
        Ok(Tree::Map(map))
    }
}
