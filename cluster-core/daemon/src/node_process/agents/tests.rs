//! Tests the translation between the driver's calls of agents and the executor's runs.

use super::*;
use crate::agent::rc;
use rhapsody_host::Paths;
use rhapsody_transition::ActionResource;
use tempfile::TempDir;

const REQUEST_ID: u64 = 5;
const REQUEST_DEADLINE_MS: u64 = 77;
const OPERATION_DEADLINE_MS: u64 = 99;

fn agents() -> (TempDir, Agents) {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let locations = AgentLocations {
        fence_directories: vec![],
        built_in_agents: Some("/x/agent".into()),
        ..AgentLocations::find(&Paths::below(root))
    };
    (temp, Agents::new(locations, 7))
}

/// An operation of a built-in agent: `Dummy` for the class `ocf`, and otherwise a fence agent.
fn operation(id: u64, class: &str, task: &str) -> Operation {
    let resource = ActionResource {
        id: "f".into(),
        long_id: None,
        class: class.into(),
        provider: (class == "ocf").then(|| "rhapsody".into()),
        agent: if class == "ocf" { "Dummy".into() } else { "fence_rhapsody_lab".into() },
    };
    Operation {
        id,
        resource,
        task: task.into(),
        interval_ms: 0,
        timeout_ms: 1000,
        params: BTreeMap::new(),
        node: "n1".into(),
        incarnation: 7,
        view: 1,
        exec_before_ms: OPERATION_DEADLINE_MS,
    }
}

fn result(end: End, stdout: &str) -> OperationResult {
    let finished = Finished { end, stdout: stdout.into(), stderr: String::new(), cut: false, elapsed_ms: 1 };
    OperationResult { finished, started_mono_ms: 0, started_wall_ms: 0, lost: false, refused: false }
}

fn request(action: &str) -> FenceRequest {
    FenceRequest {
        id: REQUEST_ID,
        device: "f".into(),
        agent: "fence_rhapsody_lab".into(),
        action: action.into(),
        target: Some("n2".into()),
        params: BTreeMap::new(),
        timeout_ms: 10_000,
        exec_before_ms: REQUEST_DEADLINE_MS,
    }
}

/// Unwraps a step that must be a run.
fn run(step: Step) -> Run {
    match step {
        Step::Run(run) => *run,
        other => panic!("{other:?}"),
    }
}

fn execute(agents: &mut Agents, operation: &Operation) -> Step {
    agents.execute(operation, Purpose::default(), Some(operation.exec_before_ms))
}

/// Unwraps the result of an operation into its status, its exit code and `never_started`.
fn executed(step: Option<Step>) -> (OpStatus, i32, bool) {
    match step {
        Some(Step::Executed { executed, never_started }) => (executed.status, executed.rc, never_started),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_device_is_checked_at_its_start_and_not_at_its_stop() {
    let (_root, mut agents) = agents();
    let start = run(execute(&mut agents, &operation(2, "stonith", "start")));
    assert_eq!(start.start_before_mono_ms, Some(OPERATION_DEADLINE_MS));
    assert!(start.command.stdin.unwrap().contains("action=monitor"));
    assert_eq!(executed(agents.finished(2, &result(End::Exited(0), ""))), (OpStatus::Done, rc::OK, false));
    let stop = execute(&mut agents, &operation(4, "stonith", "stop"));
    assert_eq!(executed(Some(stop)), (OpStatus::Done, rc::OK, false));
}

#[test]
fn lost_refused_and_unstarted_runs_have_different_results() {
    let (_root, mut agents) = agents();
    for (end, expected) in [
        (
            OperationResult { lost: true, ..OperationResult::not_started("x") },
            (OpStatus::Lost, rc::GENERIC, false),
        ),
        (OperationResult::refused("too late"), (OpStatus::NotExecuted, rc::GENERIC, false)),
        (OperationResult::not_started("too many open files"), (OpStatus::Done, rc::GENERIC, true)),
    ] {
        run(execute(&mut agents, &operation(1, "ocf", "start")));
        assert_eq!(executed(agents.finished(1, &end)), expected);
        assert!(agents.finished(1, &end).is_none(), "reported twice");
    }
}

#[test]
fn the_operations_of_an_earlier_incarnation_are_read() {
    // The tag as version 0.2.0 writes it.
    let tag = concat!(
        r#"{"reading":"lsb_status","asked_mono_ms":5,"device":["f","start"],"#,
        r#""described":null,"secrets_of":null}"#
    );
    assert_eq!(serde_json::to_string(&serde_json::from_str::<Tag>(tag).unwrap()).unwrap(), tag);
    let (_root, mut agents) = agents();
    let known = [
        KnownOperation { id: 1, tag: tag.to_owned(), result: None },
        KnownOperation { id: FIRST_FENCE_RUN + 1, tag: String::new(), result: None },
    ];
    assert!(matches!(&agents.adopt(&known)[..], [(1, purpose)] if purpose.ordered_ms() == 5));
    assert!(Agents::orphans(&known).eq([FIRST_FENCE_RUN + 1]));
    assert_eq!(
        executed(agents.finished(1, &result(End::Exited(3), ""))),
        (OpStatus::Done, rc::NOT_RUNNING, false)
    );
    assert!(agents.finished(FIRST_FENCE_RUN + 1, &result(End::Exited(0), "")).is_none());
}

#[test]
fn a_fence_request_is_one_call() {
    let (_root, mut agents) = agents();
    let off = run(agents.fence(&request("off")));
    assert_eq!((off.start_before_mono_ms, agents.run_of(REQUEST_ID)), (Some(REQUEST_DEADLINE_MS), off.id));
    let end = agents.finished(off.id, &result(End::Exited(0), ""));
    assert!(matches!(end, Some(Step::Fenced { id: REQUEST_ID, result: FenceResult::Ok { .. } })));
}

#[test]
fn a_request_for_metadata_passes_the_action_as_an_argument() {
    let (_root, mut agents) = agents();
    let metadata = run(agents.fence(&request("metadata")));
    assert!(metadata.command.args.contains(&"metadata".to_owned()));
}

#[test]
fn a_request_for_a_missing_fence_agent_fails_without_a_run() {
    let (_root, mut agents) = agents();
    let missing = FenceRequest { agent: "fence_gone".into(), ..request("off") };
    assert!(matches!(
        agents.fence(&missing),
        Step::Fenced { id: REQUEST_ID, result: FenceResult::NotRun { .. } }
    ));
}

#[test]
fn an_agent_reloads_by_the_action_in_its_metadata() {
    let (_root, mut agents) = agents();
    let reload = operation(3, "ocf", "reload-agent");
    let metadata = run(agents.describe(reload.resource.clone()));
    let text = "<resource-agent><actions><action name='reload'/></actions></resource-agent>";
    let end = agents.finished(metadata.id, &result(End::Exited(0), text));
    assert!(
        matches!(end, Some(Step::Described { agent, has_metadata: true }) if agent.fixed == Some(vec![]))
    );
    assert_eq!(run(execute(&mut agents, &reload)).command.args.last().map(String::as_str), Some("reload"));
}

#[test]
fn a_program_without_metadata_is_no_fence_agent() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    rhapsody_host::files::write_volatile(&directory.join("fence_x"), b"", 0o755).unwrap();
    let (_root, mut agents) = agents();
    agents.locations.fence_directories.push(directory.to_owned());
    let off = FenceRequest { agent: "fence_x".into(), ..request("off") };
    let mut start = operation(1, "stonith", "start");
    start.resource.agent = "fence_x".into();

    // Both a fencing and the start of the device fail while the program prints no metadata.
    let vetting = run(agents.fence(&off));
    assert_eq!(vetting.command.stdin.as_deref(), Some("action=metadata\n"));
    let end = agents.finished(vetting.id, &result(End::Exited(0), "usage"));
    assert!(matches!(end, Some(Step::Fenced { id: REQUEST_ID, result: FenceResult::NotRun { .. } })));
    let vetting = run(execute(&mut agents, &start));
    let end = agents.finished(vetting.id, &result(End::Exited(0), "usage"));
    assert_eq!(executed(end), (OpStatus::NotInstalled, rc::INSTALLED, false));

    // Once it has printed some, the pending run starts, and later ones need no check.
    let vetting = run(execute(&mut agents, &start));
    let next = run(agents.finished(vetting.id, &result(End::Exited(0), "<resource-agent/>")).unwrap());
    assert_eq!((next.id, next.start_before_mono_ms), (1, None));
    assert_eq!(run(agents.fence(&off)).label, "off of f for n2");
}

#[test]
fn a_local_secret_reaches_the_agent_and_nothing_else() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let (_root, mut agents) = agents();
    agents.locations.surroundings.secrets = root.to_path_buf();
    let params = BTreeMap::from([("key".to_owned(), "lrm://".to_owned())]);
    let with_secret = |id, task| Operation { params: params.clone(), ..operation(id, "ocf", task) };
    let off = FenceRequest { params: params.clone(), ..request("off") };

    // While the secret is missing, only a stop runs.
    for refused in [execute(&mut agents, &with_secret(1, "start")), agents.fence(&off)] {
        assert!(format!("{refused:?}").contains("parameter 'key'"));
    }
    assert!(!run(execute(&mut agents, &with_secret(2, "stop"))).command.env.contains_key("OCF_RESKEY_key"));

    rhapsody_host::files::write_volatile(&root.join("f/key"), b"tiger\n", 0o600).unwrap();
    let (stop, off) = (run(execute(&mut agents, &with_secret(3, "stop"))), run(agents.fence(&off)));
    assert_eq!(stop.command.env["OCF_RESKEY_key"], "tiger");
    assert_eq!(off.command.stdin.as_deref(), Some("key=tiger\n"));
    let mut failed = result(End::Exited(1), "");
    failed.finished.stderr = "no login with tiger".to_owned();
    for id in [stop.id, off.id] {
        let step = format!("{:?}", agents.finished(id, &failed));
        assert!(step.contains("no login with ****"), "{step}");
    }
}
