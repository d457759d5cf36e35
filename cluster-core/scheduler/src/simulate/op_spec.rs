//! Parses the operation results that `--op-inject` and `--op-fail` take.

/// The result of an operation, written as `RESOURCE_TASK_INTERVAL@NODE=RC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpSpec {
    /// The original text.
    pub text: String,
    pub resource: String,
    pub task: String,
    pub interval_ms: u64,
    pub node: String,
    /// The agent's exit code.
    pub rc: i32,
}

impl OpSpec {
    /// The error is a complete message, with an example.
    pub fn parse(text: &str) -> Result<OpSpec, String> {
        let invalid = |problem: &str| {
            format!(
                "'{text}' is not an operation: {problem}; it is written RESOURCE_TASK_INTERVAL@NODE=RC, \
                 for example vip_monitor_10000@n1=7"
            )
        };
        let (head, rc) = text.rsplit_once('=').ok_or_else(|| invalid("'=RC' is missing"))?;
        let rc = rc.parse().map_err(|_| invalid(&format!("'{rc}' is no exit code")))?;
        let (key, node) = head.split_once('@').ok_or_else(|| invalid("'@NODE' is missing"))?;
        let (name, interval) = key.rsplit_once('_').ok_or_else(|| invalid("the interval is missing"))?;
        let interval_ms =
            interval.parse().map_err(|_| invalid(&format!("'{interval}' is no interval in milliseconds")))?;
        let (resource, task) = split_task(name).ok_or_else(|| invalid("the task is missing"))?;
        if resource.is_empty() || task.is_empty() || node.is_empty() {
            return Err(invalid("the resource, the task or the node is missing"));
        }
        Ok(OpSpec {
            text: text.to_owned(),
            resource: resource.to_owned(),
            task: task.to_owned(),
            interval_ms,
            node: node.to_owned(),
            rc,
        })
    }
}

/// Splits `RESOURCE_TASK`. A resource id may contain underscores, but only two tasks do.
fn split_task(text: &str) -> Option<(&str, &str)> {
    let split_at = |task: &'static str| Some((text.strip_suffix(task)?.strip_suffix('_')?, task));
    split_at("migrate_to").or_else(|| split_at("migrate_from")).or_else(|| text.rsplit_once('_'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resource_ids_and_tasks_may_contain_underscores() {
        let spec = OpSpec::parse("my_db:1_migrate_to_0@n1.example.com=7").unwrap();
        assert_eq!((spec.resource.as_str(), spec.task.as_str()), ("my_db:1", "migrate_to"));
        assert_eq!((spec.interval_ms, spec.node.as_str(), spec.rc), (0, "n1.example.com", 7));
        assert_eq!(OpSpec::parse("a_b_monitor_20000@n=0").unwrap().resource, "a_b");
    }

    #[test]
    fn an_invalid_operation_names_the_missing_part() {
        for (text, part) in [
            ("foo@n1=1", "interval"),
            ("vip_monitor_10@n1=x", "exit code"),
            ("vip_monitor_10=7", "@NODE"),
            ("vip_monitor_x@n1=7", "milliseconds"),
            ("monitor_10@n1=7", "task"),
            ("_monitor_10@n1=7", "missing"),
            ("", "=RC"),
        ] {
            let error = OpSpec::parse(text).unwrap_err();
            assert!(error.contains(part), "{text}: {error}");
        }
    }
}
