//! Tests the translation between the driver's calls of agents and the executor's runs.

use super::*;
use rhapsody_host::Paths;
use rhapsody_transition::ActionResource;
use tempfile::TempDir;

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

fn operation(id: u64, class: &str, task: &str, interval_ms: u64) -> Operation {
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
        interval_ms,
        timeout_ms: 1000,
        params: BTreeMap::new(),
        node: "n1".into(),
        incarnation: 7,
        view: 1,
        exec_before_ms: 99,
    }
}

fn result(end: End, stdout: &str) -> OperationResult {
    let finished = Finished { end, stdout: stdout.into(), stderr: String::new(), cut: false, elapsed_ms: 1 };
    OperationResult { finished, started_mono_ms: 0, started_wall_ms: 0, lost: false, refused: false }
}

fn request(action: &str) -> FenceRequest {
    FenceRequest {
        id: 5,
        device: "f".into(),
        agent: "fence_rhapsody_lab".into(),
        action: action.into(),
        target: Some("n2".into()),
        params: BTreeMap::new(),
        timeout_ms: 10_000,
        exec_before_ms: 77,
    }
}

fn run(step: Step) -> Run {
    match step {
        Step::Run(run) => *run,
        other => panic!("{other:?}"),
    }
}

fn execute(agents: &mut Agents, operation: &Operation) -> Step {
    agents.execute(operation, Purpose::default(), Some(operation.exec_before_ms))
}

fn executed(step: Option<Step>) -> (OpStatus, i32, bool) {
    match step {
        Some(Step::Executed { executed, never_started }) => (executed.status, executed.rc, never_started),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_device_is_checked_at_its_start_and_not_at_its_stop() {
    let (_root, mut agents) = agents();
    let start = run(execute(&mut agents, &operation(2, "stonith", "start", 0)));
    assert_eq!(start.start_before_mono_ms, Some(99));
    assert!(start.command.stdin.unwrap().contains("action=monitor"));
    assert_eq!(executed(agents.finished(2, &result(End::Exited(0), ""))), (OpStatus::Done, 0, false));
    let stop = execute(&mut agents, &operation(4, "stonith", "stop", 0));
    assert_eq!(executed(Some(stop)), (OpStatus::Done, 0, false));
}

#[test]
fn lost_refused_and_unstarted_runs_have_different_results() {
    let (_root, mut agents) = agents();
    for (end, expected) in [
        (OperationResult { lost: true, ..OperationResult::not_started("x") }, (OpStatus::Lost, 1, false)),
        (OperationResult::refused("too late"), (OpStatus::NotExecuted, 1, false)),
        (OperationResult::not_started("too many open files"), (OpStatus::Done, 1, true)),
    ] {
        run(execute(&mut agents, &operation(1, "ocf", "start", 0)));
        assert_eq!(executed(agents.finished(1, &end)), expected);
        assert!(agents.finished(1, &end).is_none(), "reported twice");
    }
}

#[test]
fn the_operations_of_an_earlier_incarnation_are_read() {
    // The tag as version 0.2.0 writes it.
    let tag = r#"{"reading":"lsb_status","asked_mono_ms":5,"device":["f","start"],"described":null,"secrets_of":null}"#;
    assert_eq!(serde_json::to_string(&serde_json::from_str::<Tag>(tag).unwrap()).unwrap(), tag);
    let (_root, mut agents) = agents();
    let known = [
        KnownOperation { id: 1, tag: tag.to_owned(), result: None },
        KnownOperation { id: FIRST_FENCE_RUN + 1, tag: String::new(), result: None },
    ];
    assert!(matches!(&agents.adopt(&known)[..], [(1, purpose)] if purpose.ordered_ms() == 5));
    assert!(Agents::orphans(&known).eq([FIRST_FENCE_RUN + 1]));
    assert_eq!(executed(agents.finished(1, &result(End::Exited(3), ""))), (OpStatus::Done, 7, false));
    assert!(agents.finished(FIRST_FENCE_RUN + 1, &result(End::Exited(0), "")).is_none());
}

#[test]
fn a_fence_request_is_one_call() {
    let (_root, mut agents) = agents();
    let off = run(agents.fence(&request("off")));
    assert_eq!((off.start_before_mono_ms, agents.run_of(5)), (Some(77), off.id));
    let end = agents.finished(off.id, &result(End::Exited(0), ""));
    assert!(matches!(end, Some(Step::Fenced { id: 5, result: FenceResult::Ok { .. } })));
    let metadata = run(agents.fence(&request("metadata")));
    assert!(metadata.command.args.contains(&"metadata".to_owned()));
    let missing = FenceRequest { agent: "fence_gone".into(), ..request("off") };
    assert!(matches!(agents.fence(&missing), Step::Fenced { id: 5, result: FenceResult::NotRun { .. } }));
}

#[test]
fn an_agent_reloads_by_the_action_in_its_metadata() {
    let (_root, mut agents) = agents();
    let reload = operation(3, "ocf", "reload-agent", 0);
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
    let mut start = operation(1, "stonith", "start", 0);
    start.resource.agent = "fence_x".into();

    let vetting = run(agents.fence(&off));
    assert_eq!(vetting.command.stdin.as_deref(), Some("action=metadata\n"));
    let end = agents.finished(vetting.id, &result(End::Exited(0), "usage"));
    assert!(matches!(end, Some(Step::Fenced { id: 5, result: FenceResult::NotRun { .. } })));
    let vetting = run(execute(&mut agents, &start));
    let end = agents.finished(vetting.id, &result(End::Exited(0), "usage"));
    assert_eq!(executed(end), (OpStatus::NotInstalled, 5, false));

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
    let with_secret = |id, task| Operation { params: params.clone(), ..operation(id, "ocf", task, 0) };
    let off = FenceRequest { params: params.clone(), ..request("off") };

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
