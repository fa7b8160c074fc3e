//! The commands that the first page of the site shows.

use raftbox_test_support::folder::Folder;

#[test]
fn the_commands_on_the_first_page_do_what_it_says() {
    let page = include_str!("../../../web/static/index.html");
    let commands = page.split("<code>").nth(1).unwrap().split("</code>").next().unwrap().replace("\\\n  ", "");
    let ran: Vec<_> =
        commands.lines().map(|line| Folder::new().command(line.strip_prefix("raftbox ").unwrap())).collect();
    let [(_, 0), (found, 1)] = &ran[..] else { panic!("{ran:?}") };
    assert!(found.contains("raftbox run chaos --seed") && found.contains("[[step]]"), "{found}");
}
