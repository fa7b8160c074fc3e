//! Tests share links, which hold a scenario, a seed and a user's steps as a text for a URL.
//!
//! Each link must decode to what it was made of, also in later releases. Any other text must give an error message, and
//! no panic.
//!
//! A link also has the start of the hash of its *guest* (the Raft node's module), the start of the run's *digest* (the
//! hash of its events), and a *cursor*, the event to show. A *profile* is a named set of defaults for a scenario.
//! `RELEASES` has the built-in scenarios of each release, the oldest first.

use super::*;
use proptest::prelude::*;
use raftbox_event::units::Span;
use raftbox_event::{Alteration, Endpoint, MessageName};
use raftbox_scenario::step::{
    Act, Ask, CrashPoint, Jump, Later, Mail, Name, Question, READ_MODES, Survive, Sync, Syncs, Target, When,
};
use raftbox_scenario::{LIBRARY, PROFILES};

fn link(scenario: Scenario, interventions: Vec<Step>) -> ShareLink {
    let plan = Plan { scenario, seed: 7, interventions };
    ShareLink::new(plan, &"0123456789abcdef".repeat(4)).with_digest(Digest(0x1122_3344_5566_7788 << 64))
}

fn tour() -> Scenario {
    Scenario::built_in("tour", None).unwrap()
}

fn round_trip(link: &ShareLink) -> Result<ShareLink, Broken> {
    ShareLink::decode(&link.encode())
}

/// Returns the bytes of a link without its checksum.
fn body_of(text: &str) -> Vec<u8> {
    let mut bytes = URL_SAFE_NO_PAD.decode(text).unwrap();
    bytes.truncate(bytes.len() - 4);
    bytes
}

/// Returns a link with these bytes and a correct checksum, so that the decoder reads all of them.
fn with_checksum(body: &[u8]) -> String {
    let checksum = xxh3_64(body).to_le_bytes();
    URL_SAFE_NO_PAD.encode([body, &checksum[..4]].concat())
}

#[test]
fn a_built_in_scenario_is_stored_by_its_name() {
    let link = ShareLink { cursor: Some(1234), ..link(tour(), Vec::new()) };
    assert_eq!(link.guest, [1, 0x23, 0x45, 0x67]);
    assert_eq!(round_trip(&link), Ok(link.clone()));
    assert!(link.encode().len() < 50, "{}", link.encode());
    assert_eq!(ShareLink::decode(&format!("https://example.org/raftbox/#{}\n", link.encode())), Ok(link));
}

#[test]
fn another_scenario_is_stored_as_its_difference_from_its_profile() {
    let text = "name = \"mine\"\nprofile = \"chaos\"\nnodes = 3\n[node]\npre_vote = false\n[[step]]\nat = \"1s\"\ndo = \"heal\"\n";
    let mine = link(Scenario::read("mine", text, None).unwrap(), Vec::new());
    assert_eq!(round_trip(&mine), Ok(mine.clone()));
    assert!(mine.encode().len() < 200, "{}", mine.encode());

    // TOML cannot remove a fault of a profile, so this link must have the whole scenario.
    let mut without_crashes = Scenario::built_in("chaos", None).unwrap();
    without_crashes.faults.crash = None;
    let without_crashes = link(without_crashes, Vec::new());
    assert_eq!(round_trip(&without_crashes), Ok(without_crashes));
}

#[test]
fn a_newer_key_needs_the_whole_scenario_only_in_an_old_format() {
    let link =
        link(Scenario::read("mine", "profile = 'chaos'\nfaults.unsafe_replace = true", None).unwrap(), Vec::new());
    assert_eq!(round_trip(&link), Ok(link.clone()));
    assert!(link.encode().len() < 150, "{}", link.encode());

    let old = Written { link, format: 6 };
    assert!(String::from_utf8_lossy(&body_of(&old.encode())).contains("later keys"));
    assert_eq!(Written::decode(&old.encode()), Ok(old));
}

#[test]
fn a_link_of_format_1_still_decodes() {
    let act = Act::Hold(Mail::One(MessageName { from: Endpoint::Node(1), to: Endpoint::Client(2), n: 300 }));
    let step = Step { when: When::After(1_000), act };
    let calm = RELEASES[0].texts().with(|library| library.built_in("calm", None)).unwrap();
    let calm = Scenario { duration: Span(300_000), ..calm };
    let link = ShareLink { cursor: Some(99), ..link(calm, vec![step]) };
    let text = concat!(
        "AQcBI0VnAREiM0RVZneIZAF9YWJvdXQgPSAiRml2ZSBub2RlcyBvbiBhIGdvb2QgbmV0d29yazogYW4gZWxlY3Rpb24sIGFuZCB0aGVuI",
        "G5vdGhpbmcgYnV0IHdvcmsuIgpmb3IgPSAiMzAwbXMiCm5hbWUgPSAiY2FsbSIKcHJvZmlsZSA9ICJjYWxtIgoAARXQD4AEAgWsAlBhUP0",
    );
    assert_eq!(Written { link: link.clone(), format: 1 }.encode(), text);
    assert_eq!(ShareLink::decode(text), Ok(link));
}

#[test]
fn the_hash_selects_the_version_of_a_scenario() {
    let hash = |scenario: &Scenario| hash(LinkQuirks::from_format(FORMAT), scenario);
    let today = Scenario::built_in("chaos", None).unwrap();
    let written = link(today.clone(), Vec::new()).encode();
    let with_hash = |other: [u8; 4]| {
        let mut bytes = body_of(&written);
        let index = bytes.windows(4).position(|part| part == hash(&today)).unwrap();
        bytes[index..index + 4].copy_from_slice(&other);
        ShareLink::decode(&with_checksum(&bytes))
    };

    let released = RELEASES[0].texts().with(|library| library.built_in("chaos", None)).unwrap();
    assert_ne!(hash(&released), hash(&today));
    assert_eq!(with_hash(hash(&released)).map(|link| link.plan.scenario), Ok(released));
    assert_eq!(with_hash([1, 2, 3, 4]), Err(Broken::Unreleased));
}

#[test]
fn a_link_of_a_release_keeps_its_scenario_when_that_changes_or_is_removed() {
    let release = &RELEASES[RELEASES.len() - 1];
    let released = release.texts().with(|library| library.built_in("leases", None)).unwrap();
    let changed = Scenario { duration: Span(5_000_000), ..released.clone() };
    let [whole, changed] = [released, changed].map(|scenario| {
        let plan = Plan { scenario, seed: 7, interventions: Vec::new() };
        Written { link: ShareLink::new(plan, release.guest), format: 2 }
    });

    // A later raftbox can have another run or other expectations under that name, or no such scenario.
    let (_, text) = LIBRARY.iter().find(|(name, _)| *name == "leases").unwrap();
    let with_key = |key: &str, value: toml::Value| {
        let mut table: toml::Table = toml::from_str(text).unwrap();
        table.insert(key.into(), value);
        toml::to_string(&table).unwrap()
    };
    let other_run = with_key("settle", "9s".into());
    let facts = toml::Table::from_iter([("facts".into(), vec!["elections = 99"].into())]);
    let other_facts = with_key("expect", facts.into());

    // Its profiles can change too.
    let profile_texts: Vec<(&str, String)> =
        PROFILES.iter().map(|(name, text)| (*name, text.replace("count = ", "count = 1"))).collect();
    let other_profiles: Vec<(&str, &str)> = profile_texts.iter().map(|(name, text)| (*name, text.as_str())).collect();

    for scenarios in [&[("leases", other_run.as_str())][..], &[("leases", other_facts.as_str())], &[]] {
        for profiles in [PROFILES, &other_profiles] {
            let later = Library { scenarios, profiles };
            for written in [&whole, &changed] {
                assert_eq!(Written::decode_with(later, &written.encode()).as_ref(), Ok(written), "{scenarios:?}");
            }
        }
    }

    // A link with an unknown guest also finds the scenario in the releases, if that scenario is no longer built in.
    let later = Written { link: ShareLink { guest: [1; 4], ..whole.link }, format: 2 };
    let none = Library { scenarios: &[], profiles: PROFILES };
    assert_eq!(Written::decode_with(none, &later.encode()), Ok(later));
}

#[test]
fn a_link_tells_whether_a_run_is_its_own() {
    let link = link(tour(), Vec::new());
    // `is_of` compares only the upper 8 bytes of a digest, and `is_by` only the first 4 bytes of the guest's hash.
    assert_eq!(link.is_of(Digest(0x1122_3344_5566_7788 << 64 | 5)), Some(true));
    assert_eq!(link.is_of(Digest(1)), Some(false));
    assert_eq!(ShareLink { digest: None, ..link.clone() }.is_of(Digest(1)), None);
    assert!(link.is_by("01234567ffff") && !link.is_by("11234567ffff") && !link.is_by(""));
}

/// Returns 100 interventions, the steps that a user adds to a run. They have several kinds, and different events.
fn hundred_interventions() -> Vec<Step> {
    let node = |n: u32| Endpoint::Node(1 + n % 5);
    let message = |n: u32| MessageName { from: node(n), to: node(n + 1), n: 40 + u64::from(n) };
    let act = |n: u32| match n % 8 {
        0 => Act::Crash(Target::Node(1 + n % 5), Some(CrashPoint::Nth(3))),
        1 => Act::Hold(Mail::One(message(n))),
        2 => Act::Deliver(message(n)),
        3 => Act::Delay(Mail::One(message(n)), Later::By(Span(20_000))),
        4 => Act::Cut(vec![Name(node(0))], vec![Name(node(1)), Name(Endpoint::Client(1))]),
        5 => Act::Restart(Target::Crashed, Some(Survive::Torn)),
        6 => Act::Fail(Syncs::One(Sync { node: 1, boot: 2, n: 300 })),
        _ => Act::Request(1, Ask::new("x", Question::Put("8".into())), None),
    };
    (0..100).map(|n| Step { when: When::After(9_000 + 120 * u64::from(n)), act: act(n) }).collect()
}

#[test]
fn a_hundred_interventions_fit_into_two_thousand_letters() {
    let link = link(tour(), hundred_interventions());
    assert_eq!(round_trip(&link), Ok(link.clone()));
    let letters = link.encode().len();
    assert!(letters < 2_000, "{letters}");
}

#[test]
fn each_invalid_link_has_its_own_message() {
    let text = link(tour(), hundred_interventions()).encode();
    let error_of = |text: &str| ShareLink::decode(text).unwrap_err().to_string();
    assert_eq!(error_of(" "), "this link is empty; `raftbox run --share` prints one");
    assert_eq!(error_of("https://example.org/#"), "this link is empty; `raftbox run --share` prints one");
    assert_eq!(error_of("abc=def"), "this is not a link: character 4 is '=', which no link contains; copy it again");

    let damaged = "this link is damaged or incomplete; copy all of it again";
    for cut in 1..text.len() {
        assert_eq!(error_of(&text[..cut]), damaged, "{cut}");
    }

    let edited = |change: fn(&mut Vec<u8>)| {
        let mut bytes = body_of(&text);
        change(&mut bytes);
        with_checksum(&bytes)
    };
    // The first byte is the number of the format.
    let newer = edited(|bytes| bytes[0] = 9);
    assert_eq!(error_of(&newer), "this link has format 9, and this raftbox reads formats 1 to 7; use a newer raftbox");
    let unknown = "open the link with the raftbox that made it";
    assert!(error_of(&edited(|bytes| bytes.push(0))).ends_with(unknown));

    let too_few_nodes = ShareLink {
        plan: Plan { scenario: Scenario { nodes: 3, ..tour() }, seed: 1, interventions: hundred_interventions() },
        ..link(tour(), vec![])
    };
    assert_eq!(
        error_of(&too_few_nodes.encode()),
        "this link is not valid at interventions.2: step 3: there is no S4; the last is S3"
    );

    let long = "A".repeat(LETTERS_MAX + 1);
    assert_eq!(error_of(&long), "this link has 262145 characters; the maximum is 262144");
}

fn target() -> impl Strategy<Value = Target> {
    prop_oneof![Just(Target::Leader), Just(Target::Crashed), (1..=5_u32).prop_map(Target::Node)]
}

fn names() -> impl Strategy<Value = Vec<Name>> {
    let name = prop_oneof![(1..=5_u32).prop_map(Endpoint::Node), (1..=3_u32).prop_map(Endpoint::Client)];
    proptest::collection::vec(name.prop_map(Name), 1..4)
}

fn message() -> impl Strategy<Value = MessageName> {
    (1..=5_u32, 1..=5_u32, any::<u64>()).prop_map(|(from, to, n)| MessageName {
        from: Endpoint::Node(from),
        to: Endpoint::Node(to),
        n,
    })
}

fn span() -> impl Strategy<Value = Span> {
    (0..=Span::MAX.0).prop_map(Span)
}

fn mail() -> impl Strategy<Value = Mail> {
    prop_oneof![message().prop_map(Mail::One), (names(), names()).prop_map(|(from, to)| Mail::Links(from, to))]
}

fn syncs() -> impl Strategy<Value = Syncs> {
    let one = (1..=5_u32, 1..9_u32, any::<u64>()).prop_map(|(node, boot, n)| Syncs::One(Sync { node, boot, n }));
    prop_oneof![one, target().prop_map(Syncs::Of)]
}

fn ask() -> impl Strategy<Value = Ask> {
    let what = prop_oneof![
        proptest::sample::select(&READ_MODES[..]).prop_map(Question::Get),
        Just(Question::Delete),
        any::<String>().prop_map(Question::Put),
        any::<String>().prop_map(Question::Append),
        any::<i64>().prop_map(Question::Increment),
        (any::<Option<String>>(), any::<String>()).prop_map(|(old, new)| Question::CompareAndSet(old, new)),
    ];
    let answer = any::<Option<String>>();
    ("x[a-zé]{0,9}", what, answer).prop_map(|(key, what, answer)| Ask { answer, ..Ask::new(&key, what) })
}

fn crash_point() -> impl Strategy<Value = CrashPoint> {
    let named = ["send", "send to S2", "reply", "reply to C1", "write", "truncate", "sync", "alarm"];
    let named = proptest::sample::select(named.to_vec()).prop_map(|text| text.parse().unwrap());
    prop_oneof![any::<u32>().prop_map(CrashPoint::Nth), named]
}

fn act() -> impl Strategy<Value = Act> {
    let survive = prop_oneof![Just(Survive::None), Just(Survive::All), Just(Survive::Torn), Just(Survive::Last)];
    let jump = (0..=Span::MAX.0.cast_signed()).prop_flat_map(|jump| prop_oneof![Just(jump), Just(-jump)]);
    let later = prop_oneof![span().prop_map(Later::By), span().prop_map(Later::Until)];
    prop_oneof![
        (target(), proptest::option::of(crash_point())).prop_map(|(node, crash_point)| Act::Crash(node, crash_point)),
        (target(), proptest::option::of(survive)).prop_map(|(node, survive)| Act::Restart(node, survive)),
        (names(), names()).prop_map(|(from, to)| Act::Cut(from, to)),
        Just(Act::Heal(Vec::new(), Vec::new())),
        Just(Act::Partition(vec![vec![Name(Endpoint::Node(1))], vec![Name(Endpoint::Node(2))]])),
        (target(), any::<u32>()).prop_map(|(node, with)| Act::Isolate(node, with)),
        (target(), jump, any::<i32>()).prop_map(|(node, jump, ppm)| Act::Clock(node, Jump(jump), ppm)),
        target().prop_map(Act::Timeout),
        target().prop_map(Act::Elect),
        Just(Act::SplitVote(vec![Target::Node(2), Target::Leader])),
        mail().prop_map(Act::Hold),
        (names(), names()).prop_map(|(from, to)| Act::Release(from, to)),
        (message(), later.clone()).prop_map(|(name, later)| Act::Delay(Mail::One(name), later)),
        (names(), names(), span()).prop_map(|(from, to, by)| Act::Delay(Mail::Links(from, to), Later::By(by))),
        (message(), later).prop_map(|(name, later)| Act::Duplicate(name, later)),
        (message(), any::<u32>(), 1..=255_u8)
            .prop_map(|(name, offset, xor)| Act::Alter(name, Alteration { offset, xor })),
        syncs().prop_map(Act::Stall),
        syncs().prop_map(Act::Complete),
        syncs().prop_map(Act::Fail),
        (1..=3_u32, ask(), proptest::option::of(target()))
            .prop_map(|(client, ask, node)| Act::Request(client, ask, node)),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    let when = prop_oneof![any::<u64>().prop_map(When::After), span().prop_map(When::At)];
    (when, act()).prop_map(|(when, act)| Step { when, act })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_valid_link_survives_a_round_trip(
        interventions in proptest::collection::vec(step(), 0..20),
        script in proptest::collection::vec(step(), 0..4),
        seed in any::<u64>(),
        cursor in any::<Option<u32>>(),
        built_in in any::<bool>(),
    ) {
        let mut scenario = tour();
        if !built_in {
            scenario.step = script;
        }
        let is_valid = scenario.check().is_ok() && scenario.check_steps("interventions", &interventions).is_ok();
        let plan = Plan { scenario, seed, interventions };
        let link = ShareLink { cursor: cursor.map(u64::from), ..ShareLink::new(plan, "00000001") };
        match round_trip(&link) {
            Ok(read) => prop_assert_eq!(read, link),
            Err(broken) => prop_assert!(!is_valid, "{}", broken),
        }
    }

    #[test]
    fn a_step_in_a_file_is_read_as_it_was_written(step in step()) {
        let text = serde_json::to_string(&step).unwrap();
        prop_assert_eq!(serde_json::from_str::<Step>(&text).unwrap(), step);
    }

    #[test]
    fn garbage_causes_no_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200), text in any::<String>()) {
        let _ = ShareLink::decode(&text).map_err(|broken| broken.to_string());
        let body = [&[FORMAT][..], &bytes].concat();
        let whole = with_checksum(&body);
        let _ = ShareLink::decode(&whole).map_err(|broken| broken.to_string());
    }

    #[test]
    fn a_changed_byte_causes_no_panic(index in any::<prop::sample::Index>(), to in any::<u8>()) {
        let text = link(tour(), hundred_interventions()).encode();
        let mut bytes = body_of(&text);
        let index = index.index(bytes.len());
        bytes[index] = to;
        let altered = with_checksum(&bytes);
        let _ = ShareLink::decode(&altered).map_err(|broken| broken.to_string());
    }
}
