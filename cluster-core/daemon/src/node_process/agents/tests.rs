use super::*;
use rhapsody_host::Paths;
use rhapsody_transition::ActionResource;

fn agents() -> Agents {
    let root = std::env::temp_dir().join(format!("rhapsody-agents-{}", std::process::id()));
    let places = Places {
        fence_folders: vec![],
        own_agents: Some("/x/agent".into()),
        ..Places::find(&Paths::below(root))
    };
    Agents::new(places, 7, "old")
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

fn run(begun: Begun) -> Run {
    match begun {
        Begun::Run(run) => *run,
        Begun::Answered(input) => panic!("{input:?}"),
    }
}

#[test]
fn a_device_is_found_where_it_was_started() {
    let mut agents = agents();
    let probe = |agents: &mut Agents, id| match agents.execute(&operation(id, "stonith", "monitor", 0)) {
        Begun::Run(_) => "asked",
        Begun::Answered(input) => {
            assert!(matches!(*input, Input::Executed(Executed { rc: 7, .. })));
            "not there"
        }
    };
    assert_eq!(probe(&mut agents, 1), "not there");
    let start = run(agents.execute(&operation(2, "stonith", "start", 0)));
    assert_eq!(start.start_before_mono_ms, Some(99));
    assert!(start.command.stdin.unwrap().contains("action=monitor"));
    let (input, _) = agents.finished(2, &result(End::Exited(0), ""));
    assert!(matches!(input, Some(Input::Executed(Executed { rc: 0, status: OpStatus::Done, .. }))));
    assert_eq!(agents.devices_to_remember().as_deref(), Some("f,old"));
    assert_eq!(probe(&mut agents, 3), "asked");
    assert!(matches!(agents.execute(&operation(4, "stonith", "stop", 0)), Begun::Answered(_)));
    assert_eq!(agents.devices_to_remember().as_deref(), Some("old"));
    assert_eq!(probe(&mut agents, 5), "not there");
}

#[test]
fn a_stop_is_never_too_late_and_a_lost_one_is_lost() {
    let mut agents = agents();
    let stop = run(agents.execute(&operation(1, "ocf", "stop", 0)));
    assert_eq!(stop.start_before_mono_ms, None);
    let lost = OperationResult { lost: true, ..OperationResult::never("x") };
    let (input, _) = agents.finished(1, &lost);
    assert!(matches!(input, Some(Input::Executed(Executed { status: OpStatus::Lost, .. }))));
    run(agents.execute(&operation(3, "ocf", "start", 0)));
    let (input, _) = agents.finished(3, &OperationResult::refused("too late"));
    assert!(matches!(input, Some(Input::Executed(Executed { status: OpStatus::NotExecuted, .. }))));
    run(agents.execute(&operation(2, "ocf", "start", 0)));
    agents.cancelled(2);
    let (input, _) = agents.finished(2, &result(End::Signaled(15), ""));
    assert!(matches!(input, Some(Input::Executed(Executed { status: OpStatus::Cancelled, .. }))));
    assert!(agents.finished(2, &result(End::Exited(0), "")).0.is_none(), "said twice");
}

#[test]
fn the_operations_of_an_earlier_life_are_understood() {
    let mut first = agents();
    let started = run(first.execute(&operation(1, "ocf", "monitor", 10)));
    let probe = run(first.execute(&operation(2, "ocf", "monitor", 0)));
    let mut second = agents();
    let known = Known { id: 1, tag: started.tag, result: None };
    let fence = Known { id: FENCE_NUMBERS + 1, tag: String::new(), result: None };
    let both = [known, fence];
    assert_eq!(second.adopt(&both), [1]);
    assert!(Agents::orphans(&both).eq([FENCE_NUMBERS + 1]));
    let (input, _) = second.finished(1, &result(End::Exited(7), ""));
    assert!(matches!(input, Some(Input::Executed(Executed { rc: 7, .. }))));
    assert!(second.finished(FENCE_NUMBERS + 1, &result(End::Exited(0), "")).0.is_none());
    // The later life has to ask the agent itself.
    second.adopt(&[Known { id: 2, tag: probe.tag, result: None }]);
    let (input, metadata) = second.finished(2, &result(End::Exited(7), ""));
    assert!(input.is_none());
    second.finished(metadata.unwrap().id, &result(End::TimedOut, ""));
    assert!(matches!(second.released()[..], [Input::Executed(Executed { id: 2, .. })]));
}

#[test]
fn a_fence_request_is_one_call() {
    let mut agents = agents();
    let off = run(agents.fence(&request("off")));
    assert_eq!(off.start_before_mono_ms, Some(77));
    let (input, _) = agents.finished(off.id, &result(End::Exited(0), ""));
    assert!(matches!(input, Some(Input::Fenced { id: 5, result: FenceResult::Ok { .. } })));
    let metadata = run(agents.fence(&request("metadata")));
    assert!(metadata.command.args.contains(&"metadata".to_owned()));
    let missing = FenceRequest { agent: "fence_gone".into(), ..request("off") };
    let Begun::Answered(input) = agents.fence(&missing) else { panic!("it cannot run") };
    assert!(matches!(*input, Input::Fenced { id: 5, result: FenceResult::NotRun { .. } }));
}

/// Some devices take one connection at a time, and `fence_x monitor` meets another one.
#[test]
fn a_device_is_asked_again_before_it_has_failed() {
    let mut agents = agents();
    let mut operation = operation(1, "stonith", "monitor", 10_000);
    operation.timeout_ms = 60_000;
    let first = run(agents.execute(&operation));
    assert!(agents.finished(1, &result(End::Exited(1), "")).0.is_none());
    assert!(agents.deadline().is_some() && agents.due().is_none(), "not at once");
    let input = agents.cancelled(1);
    assert!(matches!(input, Some(Input::Executed(Executed { status: OpStatus::Cancelled, .. }))));
    assert!(agents.deadline().is_none());
    // The last try is the answer.
    operation.params.insert("pcmk_monitor_retries".into(), "1".into());
    assert_eq!(run(agents.execute(&operation)).command, first.command);
    let (input, _) = agents.finished(1, &result(End::Exited(1), ""));
    assert!(matches!(input, Some(Input::Executed(Executed { rc: 1, .. }))));
}

#[test]
fn a_result_waits_until_its_agent_has_described_itself() {
    let mut agents = agents();
    let probe = operation(1, "ocf", "monitor", 0);
    run(agents.execute(&probe));
    let metadata = agents.ask_beforehand(&probe).unwrap();
    assert!(agents.ask_beforehand(&probe).is_none(), "once");
    let (input, next) = agents.finished(1, &result(End::Exited(7), ""));
    assert!(input.is_none() && next.is_none());
    let text = "<resource-agent><actions><action name='reload'/></actions></resource-agent>";
    let (input, _) = agents.finished(metadata.id, &result(End::Exited(0), text));
    assert!(matches!(input, Some(Input::Agent(agent)) if agent.fixed == Some(vec![])));
    assert!(matches!(agents.released()[..], [Input::Executed(Executed { id: 1, rc: 7, .. })]));
    // From now on nothing waits, and it reloads by the name that it knows.
    run(agents.execute(&operation(2, "ocf", "start", 0)));
    assert!(agents.finished(2, &result(End::Exited(0), "")).0.is_some());
    let reload = run(agents.execute(&operation(3, "ocf", "reload-agent", 0)));
    assert_eq!(reload.command.args.last().map(String::as_str), Some("reload"));
}

#[test]
fn a_program_without_metadata_is_no_fence_agent() {
    let folder = std::env::temp_dir().join(format!("rhapsody-vetting-{}", std::process::id()));
    rhapsody_host::files::write_volatile(&folder.join("fence_x"), b"", 0o755).unwrap();
    let mut agents = agents();
    agents.places.fence_folders.push(folder.clone());
    let off = FenceRequest { agent: "fence_x".into(), ..request("off") };
    let mut start = operation(1, "stonith", "start", 0);
    start.resource.agent = "fence_x".into();

    let asked = run(agents.fence(&off));
    assert_eq!(asked.command.stdin.as_deref(), Some("action=metadata\n"));
    let end = agents.finished(asked.id, &result(End::Exited(0), "usage"));
    assert!(matches!(end, (Some(Input::Fenced { id: 5, result: FenceResult::NotRun { .. } }), None)));
    let asked = run(agents.execute(&start));
    let end = agents.finished(asked.id, &result(End::Exited(0), "usage"));
    assert!(matches!(end, (Some(Input::Executed(Executed { id: 1, rc: 5, .. })), None)));

    let asked = run(agents.execute(&start));
    let end = agents.finished(asked.id, &result(End::Exited(0), "<resource-agent/>"));
    assert!(matches!(end, (None, Some(Run { id: 1, start_before_mono_ms: None, .. }))));
    assert_eq!(run(agents.fence(&off)).label, "off of f for n2");
    std::fs::remove_dir_all(folder).unwrap();
}

#[test]
fn a_local_secret_reaches_the_agent_and_nothing_else() {
    let root = std::env::temp_dir().join(format!("rhapsody-agents-secret-{}", std::process::id()));
    let mut agents = agents();
    agents.places.surroundings.secrets.clone_from(&root);
    let params = BTreeMap::from([("key".to_owned(), "lrm://".to_owned())]);
    let with_secret = |id, task| Operation { params: params.clone(), ..operation(id, "ocf", task, 0) };
    let off = FenceRequest { params: params.clone(), ..request("off") };

    for refused in [agents.execute(&with_secret(1, "start")), agents.fence(&off)] {
        assert!(
            matches!(refused, Begun::Answered(input) if format!("{input:?}").contains("parameter 'key'"))
        );
    }
    assert!(!run(agents.execute(&with_secret(2, "stop"))).command.env.contains_key("OCF_RESKEY_key"));

    rhapsody_host::files::write_volatile(&root.join("f/key"), b"tiger\n", 0o600).unwrap();
    let (stop, off) = (run(agents.execute(&with_secret(3, "stop"))), run(agents.fence(&off)));
    assert_eq!(stop.command.env["OCF_RESKEY_key"], "tiger");
    assert_eq!(off.command.stdin.as_deref(), Some("key=tiger\n"));
    let mut failed = result(End::Exited(1), "");
    failed.finished.stderr = "no login with tiger".to_owned();
    for id in [stop.id, off.id] {
        let input = format!("{:?}", agents.finished(id, &failed).0);
        assert!(input.contains("no login with ****"), "{input}");
    }
    std::fs::remove_dir_all(root).unwrap();
}

#[test]
fn the_log_of_agents_is_rotated() {
    let root = std::env::temp_dir().join(format!("rhapsody-agents-log-{}", std::process::id()));
    let (mut agents, log) = (agents(), root.join("agents.log"));
    agents.places.surroundings.log_file.clone_from(&log);
    std::fs::create_dir_all(&root).unwrap();
    for (id, bytes, rotated) in [(1, LOG_BYTES_MAX, false), (2, LOG_BYTES_MAX + 1, true)] {
        std::fs::File::create(&log).unwrap().set_len(bytes).unwrap();
        agents.execute(&operation(id, "ocf", "monitor", 1000));
        assert_eq!((log.exists(), root.join("agents.log.1").exists()), (!rotated, rotated));
    }
    std::fs::remove_dir_all(root).unwrap();
}

#[test]
fn an_agent_that_could_not_be_started_is_retried_until_its_timeout() {
    for (timeout_ms, is_retried) in [(60_000, true), (0, false)] {
        let mut agents = agents();
        agents.execute(&Operation { timeout_ms, ..operation(1, "ocf", "stop", 0) });
        let (input, _) = agents.finished(1, &OperationResult::never("too many open files"));
        assert_eq!((input.is_none(), agents.deadline().is_some()), (is_retried, is_retried));
    }
}
