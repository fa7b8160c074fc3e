//! Tests searches over many seeds that a job scheduler splits into an array of tasks. One test starts a real Slurm on
//! this machine, and one sets the environment variables of Kubernetes and AWS Batch.
//!
//! Each task runs one *shard* of the seeds. A *pack* is a file with the built programs, so a task needs no compiler. A
//! *ledger* is a file with the result of each seed. It lets a task resume, and `raftbox merge` combines the ledgers.

use crate::tools::{OPTIMIZING, RAFTBOX, needs_go, output, raftbox, raftbox_in, with_caches};
use raftbox_test_support::in_checkout;
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The searches of each task: the name of the pack and of its ledgers, and the command.
const SEARCHES: [(&str, &str); 2] = [("node", "hunt node.pack --seeds 0..9"), ("go", "cluster go.pack --seeds 0..12")];

/// The script of each task. The test replaces `NODE` and `GO` with the two searches. No task has Go or Rust on its
/// path. In the first submission, task 2 cancels itself after its first seed of the Go cluster.
const JOB: &str = r#"#!/bin/sh
PATH=/none "$RAFTBOX" NODE --jobs 1 --ledger 'node-{shard}.jsonl'
PATH=/none "$RAFTBOX" GO --jobs 1 --ledger 'go-{shard}.jsonl' &
if [ "$SLURM_ARRAY_TASK_ID" = 2 ] && mkdir cancelled; then
  until grep -qs '"digest"' go-2.jsonl || ! kill -0 $!; do sleep 0.01; done
  kill -STOP $!
  scancel --full --signal=KILL "${SLURM_ARRAY_JOB_ID}_2"
fi
wait
"#;

/// The daemons of a Slurm with one node. They have their own key, ports and folder, and run as this user.
struct Slurm<'a> {
    folder: &'a Path,
    daemons: Vec<Child>,
}

impl<'a> Slurm<'a> {
    fn start(folder: &'a Path) -> Self {
        let say = |program: &str, flag: &str| output(Command::new(program).arg(flag)).0.trim().to_owned();
        let (host, user, dir) = (say("hostname", "-s"), say("id", "-un"), folder.display());
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let [control, node] = listeners.map(|listener| listener.local_addr().unwrap().port());
        let settings = format!(
            "ClusterName=test\nSlurmctldHost={host}(127.0.0.1)\nSlurmctldPort={control}\nSlurmdPort={node}\n\
             SlurmUser={user}\nSlurmdUser={user}\nAuthType=auth/munge\nAuthInfo=socket={dir}/munge\n\
             StateSaveLocation={dir}/state\nSlurmdSpoolDir={dir}/spool\nSlurmctldPidFile={dir}/control.pid\n\
             SlurmdPidFile={dir}/node.pid\nProctrackType=proctrack/linuxproc\nTaskPlugin=task/none\nMpiDefault=none\n\
             SelectType=select/cons_tres\nSelectTypeParameters=CR_CPU\nReturnToService=2\nMailProg=/bin/true\n\
             SlurmdParameters=config_overrides\nSchedulerParameters=batch_sched_delay=0\n\
             NodeName={host} NodeAddr=127.0.0.1 CPUs=3\nPartitionName=all Nodes=ALL Default=YES\n"
        );
        fs::write(folder.join("slurm.conf"), settings).unwrap();
        fs::write(folder.join("key"), folder.to_string_lossy().repeat(8)).unwrap();
        fs::set_permissions(folder.join("key"), fs::Permissions::from_mode(0o600)).unwrap();
        let mut slurm = Self { folder, daemons: Vec::new() };
        let munge =
            "munged --foreground --force --socket=@/munge --key-file=@/key --pid-file=@/munge.pid --seed-file=@/seed";
        slurm.daemon(&munge.replace('@', &dir.to_string()), &|_| folder.join("munge").exists());
        slurm.daemon("slurmctld -D", &|slurm| output(slurm.command("scontrol").arg("ping")).0.contains("UP"));
        slurm.daemon("slurmd -D", &|slurm| output(&mut slurm.command("sinfo")).0.contains("idle "));
        slurm
    }

    /// Starts a daemon, and waits until it works.
    fn daemon(&mut self, line: &str, works: &dyn Fn(&Self) -> bool) {
        let (name, arguments) = line.split_once(' ').unwrap();
        let log = self.folder.join(format!("{name}.log"));
        let mut command = self.command(name);
        command.args(arguments.split(' ')).stdout(Stdio::null()).stderr(fs::File::create(&log).unwrap());
        let needs = |error| panic!("this test needs `{name}` from the packages slurm-wlm and munge: {error}");
        self.daemons.push(command.spawn().unwrap_or_else(needs));
        for _ in 0..1200 {
            if works(self) {
                return;
            }
            if self.daemons.last_mut().unwrap().try_wait().unwrap().is_some() {
                break;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        panic!("{name} does not start: {}", fs::read_to_string(log).unwrap());
    }

    fn command(&self, name: &str) -> Command {
        let mut command = with_caches(Command::new(name));
        let path = format!("{}:/usr/sbin", std::env::var_os("PATH").unwrap().display());
        command.current_dir(self.folder).env("SLURM_CONF", self.folder.join("slurm.conf")).env("PATH", path);
        command.env("RAFTBOX", RAFTBOX).envs(OPTIMIZING);
        command
    }
}

impl Drop for Slurm<'_> {
    fn drop(&mut self) {
        for daemon in self.daemons.iter_mut().rev() {
            drop(daemon.kill().and_then(|()| daemon.wait()));
        }
    }
}

#[test]
fn an_array_with_a_cancelled_task_resumes_and_gives_the_result_of_one_machine() {
    needs_go();
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let command = |line: &str| output(raftbox_in(folder, line).envs(OPTIMIZING));
    // The tests in `go::clusters` compile the same programs.
    let register = in_checkout("tests/programs/register");
    let cluster = format!(
        "nodes = 3\nfor = '3s'\nprogram.go = {:?}\nclient = {{ go = {:?}, args = ['-for=3s', '-careful=false'] }}\n\
         faults.partition = {{ every = '1s', lasts = ['1s', '2s'] }}\nfaults.crash = {{ every = '1s', lasts = ['0s', '1s'] }}",
        register.join("server"),
        register.join("client"),
    );
    fs::write(folder.join("go.toml"), cluster).unwrap();
    fs::write(folder.join("node.toml"), "profile = 'chaos'\nguest = 'conflicts_stay'").unwrap();
    for (name, _) in SEARCHES {
        let (said, code) = command(&format!("hunt {name}.toml --pack {name}.pack"));
        assert_eq!(code, 0, "{said}");
    }
    fs::write(folder.join("job.sh"), JOB.replace("NODE", SEARCHES[0].1).replace("GO", SEARCHES[1].1)).unwrap();

    let slurm = Slurm::start(folder);
    let submit = || output(slurm.command("sbatch").args(["--wait", "--array=1-3", "--output=%a.txt", "job.sh"])).0;
    let merge = |name: &str| command(&format!("merge {name}-1.jsonl {name}-2.jsonl {name}-3.jsonl --quiet --verbose"));
    let log = || submit() + &fs::read_to_string(folder.join("2.txt")).unwrap_or_default();
    let (first, (said, code)) = (log(), merge("go"));
    assert!(first.contains("task 2 of 3 in a Slurm array"), "{first}");
    assert!(code != 0 && said.contains("run the same command again for --shard 2/3"), "{said}");
    submit();
    for (name, search) in SEARCHES {
        let alone = command(&format!("{search} --quiet --verbose --run-to-end"));
        assert!(alone.1 == 1 && alone.0.contains("✗ seed "), "{}", alone.0);
        assert_eq!(merge(name), alone);
    }
}

/// Runs the command of the manual's Job as Kubernetes and AWS Batch start it.
#[test]
fn the_job_in_the_manual_finds_its_shard() {
    let manual = fs::read_to_string(in_checkout("docs/ci/many-machines.md")).unwrap();
    let line = manual.lines().find_map(|line| line.trim().strip_prefix("command: ")).unwrap();
    let words: Vec<String> = serde_json::from_str(&line.replace("100000", "6")).unwrap();
    let words: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let folder = tempfile::tempdir().unwrap();
    let run = |words: &[&str], variables: &[(&str, &str)]| {
        output(raftbox(words).current_dir(&folder).envs(variables.iter().copied()))
    };
    assert_eq!(run(&["hunt", "lossy", "--for=1s", "--pack=cluster.pack"], &[]).1, 0);
    assert_eq!(run(&words, &[("JOB_COMPLETION_INDEX", "0"), ("RAFTBOX_SHARDS", "3")]).1, 0);
    assert_eq!(run(&words, &[("AWS_BATCH_JOB_ARRAY_INDEX", "2"), ("AWS_BATCH_JOB_ARRAY_SIZE", "3")]).1, 0);
    // The schedulers count from 0, so shards 1 and 3 have run. Exit code 3 means that the result is incomplete.
    let (said, code) = run(&["merge", "shard-1.jsonl", "shard-3.jsonl"], &[]);
    assert!(code == 3 && said.contains("for --shard 2/3"), "{said}");
    // The flag wins over the variables.
    let explicit = [&words[..], &["--shard=2/3"]].concat();
    assert_eq!(run(&explicit, &[("JOB_COMPLETION_INDEX", "0"), ("RAFTBOX_SHARDS", "3")]).1, 0);
    let (said, code) = run(&["merge", "shard-1.jsonl", "shard-2.jsonl", "shard-3.jsonl"], &[]);
    assert!(code == 0 && said.contains("6 seeds"), "{said}");
}
