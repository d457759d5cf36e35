//! `constraint remove`, `order remove` and `location remove`: delete constraints by id or by resource.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_ops::constraint::remove::{OrderRequest, Request};
use rhapsody_ops::table;

pub fn by_id(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    context.change(table::CONSTRAINT_REMOVE, &Request { ids: words.to_vec() })
}

pub fn location(context: &mut Context, words: &[String]) -> Done {
    deprecated!("This command is deprecated; use 'rhapsody constraint delete'");
    by_id(context, words)
}

pub fn order(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    context.change(table::CONSTRAINT_ORDER_REMOVE, &OrderRequest { resources: words.to_vec() })
}
