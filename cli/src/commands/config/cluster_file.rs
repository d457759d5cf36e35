//! `config export`: prints the configuration as a cluster file for `plan` and `apply`.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target::Target;
use crate::target_file::FileTarget;
use rhapsody_ops::plan;
use rhapsody_rest as rest;
use rhapsody_rest::state::CibOf;
use rhapsody_text::printable;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.first().is_some_and(|word| word.starts_with("pcs-commands")) {
        return Err(crate::commands::missing::error(&["config".to_owned(), "export".to_owned()]));
    }
    if !words.is_empty() {
        return Err(usage());
    }
    let with_secrets = context.options.has("--show-secrets");
    let export = |file: &FileTarget| plan::export(file.cib(), &file.env(), with_secrets);
    let export = match context.target()? {
        Target::File(file) => export(file),
        Target::Live(_) => {
            let copy =
                FileTarget::copy_of_live(&context.run_for_copy(rest::CLUSTER_CIB, &CibOf::default())?)?;
            crate::output::reports::warn_if_stale(copy.cib());
            export(&copy)
        }
    };
    let export = export.map_err(|missing| {
        let list: String = missing.iter().map(|part| format!("\n  {}", printable::line(part))).collect();
        Failure::Message(format!(
            "a cluster file cannot express this configuration:{list}\n\
             Hint: 'rhapsody cluster cib' and 'crm configure show' print all of it"
        ))
    })?;
    if !export.left_out.is_empty() {
        eprintln!(
            "Left to the operator, and not in the file: {}",
            printable::line(&export.left_out.join(", "))
        );
    }
    context.line(export.text.trim_end());
    Ok(())
}
