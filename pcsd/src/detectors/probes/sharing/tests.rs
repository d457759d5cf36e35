use super::super::cache::tests::{CIB, VERSION, inputs, own};
use super::*;
use rhapsody_readiness::Evidence;

/// Has `node` ask `dc`, each with its own inputs.
async fn exchange(node: &Cache, of_node: Inputs, dc: &Cache, of_dc: Inputs) -> Outcome {
    let send = |digest| async move { answer(dc, digest, async { Ok(of_dc) }).await.ok() };
    ask(node, of_node, send).await.unwrap()
}

fn background(cache: &Cache) -> Option<Arc<Checked>> {
    cache.find(Some(VERSION), Scope::All, Effort::Background, Duration::MAX)
}

#[tokio::test]
async fn the_dc_predicts_once_for_all_nodes_what_each_would_predict() {
    let (dc, alone) = (Cache::default(), Cache::default());
    let expected = own(&alone, inputs(&alone, CIB)).await;
    assert!(!expected.stopped.is_empty() && !expected.failures.is_empty());
    let losses =
        async |cache: &Cache| Vec::from_iter(cache.predicting.lock().await.known_losses().map(str::to_owned));
    assert!(!losses(&alone).await.is_empty());
    let mut predicted_at = Vec::new();
    for updates in ["7", "8", "9"] {
        let (node, cib) =
            (Cache::default(), CIB.replace(r#"num_updates="3""#, &format!(r#"num_updates="{updates}""#)));
        let outcome = exchange(&node, inputs(&node, &cib), &dc, inputs(&dc, CIB)).await;
        assert!(matches!(outcome, Outcome::Taken(_)), "{outcome:?}");
        assert_eq!(background(&node).unwrap(), expected);
        assert_eq!(losses(&node).await, losses(&alone).await);
        assert!(node.find(Some(VERSION), Scope::All, Effort::Full, Duration::MAX).is_none());
        assert!(node.last().unwrap().computed_at <= dc.last().unwrap().computed_at, "it keeps its age");
        predicted_at.push(dc.last().unwrap().computed_at);
    }
    assert_eq!(predicted_at, [predicted_at[0]; 3]);
}

#[tokio::test]
async fn a_node_with_any_other_input_gets_no_prediction() {
    let edits: [fn(&mut Inputs); 7] = [
        |it| it.cib = it.cib.replace(r#"have-quorum="1""#, r#"have-quorum="0""#).into(),
        |it| it.cib = it.cib.replace(r#"value="Stopped""#, r#"value="Started""#).into(),
        |it| it.cib = it.cib.replace(r#"crmd="online""#, r#"crmd="offline""#).into(),
        |it| it.site.expected_votes = Some(5),
        |it| it.site.conf_errors.push("no nodes".to_owned()),
        |it| it.site.evidence = Some(Evidence::default()),
        |it| _ = it.site.alike.insert(("a".to_owned(), "n2".to_owned())),
    ];
    for (number, edit) in edits.into_iter().enumerate() {
        let (node, dc) = (Cache::default(), Cache::default());
        let mut of_node = inputs(&node, CIB);
        edit(&mut of_node);
        assert_eq!(exchange(&node, of_node, &dc, inputs(&dc, CIB)).await, Outcome::Unavailable, "{number}");
        assert!(node.last().is_none() && dc.last().is_none(), "{number}");
    }
}

#[tokio::test]
async fn a_node_that_knows_of_other_losses_gets_no_prediction() {
    let (node, dc) = (Cache::default(), Cache::default());
    own(&node, inputs(&node, CIB)).await;
    assert_eq!(exchange(&node, inputs(&node, CIB), &dc, inputs(&dc, CIB)).await, Outcome::Unavailable);
}

#[tokio::test]
async fn the_date_of_the_probes_may_differ() {
    let (node, dc) = (Cache::default(), Cache::default());
    let (mut of_node, mut of_dc) = (inputs(&node, CIB), inputs(&dc, CIB));
    of_node.site.evidence = Some(Evidence { taken_at: now_s(), ..Evidence::default() });
    of_dc.site.evidence = Some(Evidence { taken_at: now_s() - 9, ..Evidence::default() });
    assert!(matches!(exchange(&node, of_node, &dc, of_dc).await, Outcome::Taken(_)));
}

#[tokio::test]
async fn a_prediction_for_another_time_is_refused() {
    let start = jiff::Timestamp::from_second(now_s() - 10).unwrap();
    let rule = format!(
        r#"<rule id="r" score="1"><date_expression id="d" operation="gt" start="{start}"/></rule><nvpair"#
    );
    for (cib, slow_by_s) in [(CIB.to_owned(), 600), (CIB.replacen("<nvpair", &rule, 1), 20)] {
        let (node, dc) = (Cache::default(), Cache::default());
        let mut of_dc = inputs(&dc, &cib);
        of_dc.site.now -= slow_by_s;
        assert_eq!(exchange(&node, inputs(&node, &cib), &dc, of_dc).await, Outcome::Unavailable);
        assert!(node.last().is_none());
    }
}

#[tokio::test]
async fn a_dc_that_is_silent_or_unreadable_leaves_nothing() {
    let garbled = Answer::Made { shared: "{}".to_owned(), rest: Duration::ZERO };
    for answer in [None, Some(garbled)] {
        let node = Cache::default();
        let outcome = ask(&node, inputs(&node, CIB), |_| async { answer }).await.unwrap();
        assert!(outcome == Outcome::Unavailable && node.last().is_none());
    }
}

#[tokio::test]
async fn a_resting_dc_does_not_predict_and_cannot_delay_a_node_for_ever() {
    let (node, dc) = (Cache::default(), Cache::default());
    dc.cached().serves_again_at = Some(Instant::now() + 100 * REST_MAX);
    assert_eq!(exchange(&node, inputs(&node, CIB), &dc, inputs(&dc, CIB)).await, Outcome::Later(REST_MAX));
    assert!(dc.last().is_none());
}

#[tokio::test]
async fn a_slow_answer_neither_delays_nor_replaces_a_typed_check() {
    let (node, dc) = (&Cache::default(), &Cache::default());
    let send = |digest| async move {
        own(node, inputs(node, CIB)).await;
        answer(dc, digest, async { Ok(inputs(dc, CIB)) }).await.ok()
    };
    ask(node, inputs(node, CIB), send).await.unwrap();
    assert!(node.find(Some(VERSION), Scope::All, Effort::Full, Duration::MAX).is_some());
}

#[tokio::test]
async fn an_answer_is_not_current_if_a_finding_has_changed_meanwhile() {
    let (node, dc) = (&Cache::default(), &Cache::default());
    let send = |digest| async move {
        node.clear_prediction();
        answer(dc, digest, async { Ok(inputs(dc, CIB)) }).await.ok()
    };
    ask(node, inputs(node, CIB), send).await.unwrap();
    assert!(background(node).is_none());
}
