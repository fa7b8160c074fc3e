//! Chooses a project's compose file, and the services in it that are its servers, for `raftbox init`.
//!
//! Servers are services that run the same program from the same image. Each such set is a [`Candidate`]. A compose file
//! can have other services too, so a candidate needs [`Evidence`] that its image belongs to this project:
//!
//! ```text
//! services               image                 evidence
//! node1, node2, node3    build: .              the file builds it       chosen
//! grafana                grafana/grafana       none                     left out
//! ```
//!
//! The result is a [`Deployment`]. Each thing that raftbox must guess becomes a [`Question`] for the user.

use super::compose::{self, Service};
use super::container::Container;
use super::dockerfile::{Build, Image};
use super::grouping::{self, Group};
use super::packages::Package;
use super::project_files::{base_name, find_files};
use super::question::Question;
use crate::Error;
use crate::paths::folder_of;
use raftbox_event::Micros;
use raftbox_scenario::{Hosts, NODES_MAX};
use raftbox_tools::error::wrong;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The time between the start of a container and that of one which depends on it.
const START_DELAY: Micros = 100_000;
/// The same if the second one waits for a health check, which raftbox does not run.
const HEALTHY_DELAY: Micros = 3_000_000;

/// The fewest servers with which Raft survives a crash.
const SMALLEST_CLUSTER: usize = 3;

/// The servers of a compose file.
pub(crate) struct Deployment {
    pub(crate) file: PathBuf,
    pub(crate) server_count: usize,
    /// The key `hosts`, unless the servers have the usual names.
    pub(super) hosts: Option<Hosts>,
    /// The servers that share one table of the cluster file. The largest group is the first.
    pub(super) groups: Vec<Group>,
    /// The name of their executable.
    pub(super) program: Option<String>,
    /// The commands in their Dockerfile that compile Go or Rust.
    pub(super) builds: Vec<Build>,
    /// The ports of each server that could be for clients, the likeliest first.
    pub(super) ports: Vec<Vec<u16>>,
    /// The names of the other services.
    pub(super) left_out: Vec<String>,
    pub(super) questions: Vec<Question>,
}

/// The evidence that an image is one of this project, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// Enough services run it for a Raft cluster, and the project has a Dockerfile.
    Count,
    /// It has the name of a program.
    Name,
    /// The compose file builds it.
    Build,
}

/// The services of one file that run the same program.
struct Candidate {
    file: PathBuf,
    containers: Vec<Container>,
    evidence: Evidence,
    /// The names of all services in its file.
    service_names: Rc<[String]>,
}

impl Deployment {
    /// Reads the user's compose file, or else the one in the project that has the most servers.
    pub(super) fn find(chosen_file: Option<&Path>, packages: &[Package]) -> Result<Option<Self>, Error> {
        let mut files = match chosen_file {
            Some(file) => vec![file.to_owned()],
            None => find_files(&is_compose_file),
        };
        // A longer name is that of a variant, such as `compose.test.yml`.
        files.sort_by_key(|file| (file.components().count(), file.as_os_str().len()));

        let mut candidates = Vec::new();
        let mut first_error = None;
        for file in &files {
            match Candidate::all_in(file, packages) {
                Ok(found) => candidates.extend(found),
                Err(error) => first_error = first_error.or(Some((file, error))),
            }
        }

        // Of equal ones, `max_by_key` takes the last, and the nearest file is the first.
        let best = candidates.into_iter().rev().max_by_key(Candidate::rank);

        // An error in the nearest file is reported, because silently using another file would mislead. Other errors
        // count only if there is no candidate.
        if let Some((file, error)) = first_error
            && (best.is_none() || *file == files[0])
        {
            return Err(error);
        }
        match (best, chosen_file) {
            (Some(candidate), _) => Self::from_candidate(candidate).map(Some),
            (None, Some(file)) => {
                Err(wrong(format!("{}: no service of this file runs a program of this project", file.display())))
            }
            (None, None) => Ok(None),
        }
    }

    fn from_candidate(candidate: Candidate) -> Result<Self, Error> {
        let Candidate { file, mut containers, evidence, service_names } = candidate;
        let candidate_names = Vec::from_iter(containers.iter().map(|container| container.service.name.clone()));

        // The search for a job compares all pairs, and can remove only one container.
        let can_fit = containers.len() <= NODES_MAX as usize + 1;
        let mut questions = Vec::from_iter(if can_fit { remove_job(&mut containers) } else { None });
        let server_count = containers.len();
        if server_count > NODES_MAX as usize {
            return Err(wrong(format!(
                "{}: this file has {server_count} servers, and a cluster has at most {NODES_MAX}",
                file.display()
            )));
        }

        // `node1` should be S1, wherever it stands in the file.
        if containers.iter().all(|container| number_in(&container.service.name).is_some()) {
            containers.sort_by_key(|container| number_in(&container.service.name));
        }
        delay_dependent_servers(&mut containers);

        if evidence == Evidence::Count {
            let image = containers[0].service.image.as_deref().unwrap_or_default();
            questions.push(Question::new(format!("Check that the image {image} is the server of this project.")));
        }
        if folder_of(&file).join(".env").exists() {
            questions
                .push(Question::new("raftbox does not read .env, so variables have the defaults of the compose file."));
        }
        questions.extend(replace_fixed_addresses(&mut containers));
        for question in containers.iter().flat_map(|container| &container.questions) {
            if !questions.contains(question) {
                questions.push(question.clone());
            }
        }

        let host_names = Vec::from_iter(containers.iter().map(|container| container.service.host_names.join(" ")));
        let launches = Vec::from_iter(containers.iter().map(|container| container.launch.clone()));
        Ok(Self {
            file,
            server_count,
            hosts: grouping::hosts(host_names),
            groups: grouping::groups(&launches),
            program: containers[0].program.clone(),
            builds: containers[0].image.builds.clone(),
            ports: containers.iter().map(client_ports).collect(),
            left_out: service_names.iter().filter(|name| !candidate_names.contains(name)).cloned().collect(),
            questions,
        })
    }
}

fn is_compose_file(name: &str) -> bool {
    name.contains("compose") && !name.contains(".override.") && (name.ends_with(".yml") || name.ends_with(".yaml"))
}

impl Candidate {
    /// Returns the candidates in one compose file.
    fn all_in(file: &Path, packages: &[Package]) -> Result<Vec<Self>, Error> {
        let programs = Vec::from_iter(packages.iter().map(|package| package.name.clone()));
        let project_image =
            [folder_of(file), Path::new(".")].into_iter().find_map(|folder| Image::in_folder(folder).ok()?);

        // A service with profiles starts only on demand. It counts if it has a build, or if all services are like that.
        let mut services = compose::read(file)?;
        if services.iter().any(|service| !service.has_profiles) {
            services.retain(|service| !service.has_profiles || service.build.is_some());
        }

        // One service can build the image that the others name. Of several such services, the first one counts.
        let builders = services.iter().rev().filter_map(|service| service.image.as_ref().zip(service.build.as_ref()));
        let mut build_by_image = BTreeMap::new();
        build_by_image.extend(builders);

        let mut groups: Vec<Vec<Container>> = Vec::new();
        let mut group_by_program = BTreeMap::new();
        for service in &services {
            let build =
                service.build.as_ref().or_else(|| build_by_image.get(service.image.as_ref()?).copied()).cloned();
            let image = match &build {
                Some(build) if build.dockerfile.is_file() => Some(Image::read(build)?),
                Some(_) => None,
                None => project_image.clone(),
            };

            for replica in replicas(&Service { build, ..service.clone() }) {
                let container = Container::new(replica, image.clone(), &programs);
                let index = *group_by_program.entry(ProgramKey::of(&container)).or_insert(groups.len());
                match groups.get_mut(index) {
                    Some(group) => group.push(container),
                    None => groups.push(vec![container]),
                }
            }
        }

        let service_names: Rc<[String]> = services.iter().map(|service| service.name.clone()).collect();
        let candidate = |containers: Vec<Container>| {
            let evidence = evidence_of(&containers, &programs, project_image.is_some())?;
            Some(Self { file: file.to_owned(), containers, evidence, service_names: Rc::clone(&service_names) })
        };
        Ok(groups.into_iter().filter_map(candidate).collect())
    }

    /// The candidate with the highest rank is chosen. A cluster beats a single server, whatever its evidence.
    fn rank(&self) -> (bool, Evidence, usize) {
        // Three servers show as much as five, and cost less.
        (self.containers.len() > 1, self.evidence, self.containers.len().min(SMALLEST_CLUSTER))
    }
}

/// Returns a service once for each of its containers. Compose numbers their names.
fn replicas(service: &Service) -> Vec<Service> {
    if service.replicas == 1 {
        return vec![service.clone()];
    }
    // Stop at one more than the most nodes of a cluster. That is enough to trigger the error about too many servers.
    let numbers = 1..=service.replicas.min(NODES_MAX as usize + 1);
    numbers
        .map(|number| Service { host_names: vec![format!("{}-{number}", service.name)], ..service.clone() })
        .collect()
}

/// Equal for containers that run the same program from the same image. Two services have the same image if they build
/// the same folder, or else name the same one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ProgramKey {
    build_context: Option<PathBuf>,
    image: Option<String>,
    program: Option<String>,
}

impl ProgramKey {
    fn of(Container { service, program, .. }: &Container) -> Self {
        Self {
            build_context: service.build.as_ref().map(|build| build.context.clone()),
            image: service.image.clone().filter(|_| service.build.is_none()),
            program: program.clone(),
        }
    }
}

fn evidence_of(containers: &[Container], programs: &[String], has_dockerfile: bool) -> Option<Evidence> {
    let service = &containers[0].service;
    let image_name =
        base_name(service.image.as_deref().unwrap_or_default()).split([':', '@']).next().unwrap_or_default();
    let mut words = service.command.iter().chain(&service.entrypoint).flatten();
    let runs_own_program = words.any(|word| programs.iter().any(|name| name == base_name(word)));

    if service.build.is_some() {
        Some(Evidence::Build)
    } else if runs_own_program || programs.iter().any(|name| name == image_name) {
        Some(Evidence::Name)
    } else if has_dockerfile && containers.len() >= SMALLEST_CLUSTER {
        Some(Evidence::Count)
    } else {
        None
    }
}

/// Removes a service that has the servers' program, but seems to be a command for them: it waits for a server, and its
/// name breaks their pattern, as `init` does beside `node1` to `node3`. Returns a question about it.
fn remove_job(containers: &mut Vec<Container>) -> Option<Question> {
    let stem = |container: &Container| container.service.name.replace(|letter: char| letter.is_ascii_digit(), "");
    let is_job = |job: &Container| {
        let others = Vec::from_iter(containers.iter().filter(|other| stem(other) != stem(job)));
        let has_pattern = others.len() >= SMALLEST_CLUSTER && others.iter().all(|other| stem(other) == stem(others[0]));
        let waits_for = |other: &&Container| job.service.dependencies.iter().any(|it| it.service == other.service.name);
        has_pattern && others.len() == containers.len() - 1 && others.iter().any(waits_for)
    };

    let index = containers.iter().position(is_job)?;
    let name = containers.remove(index).service.name;
    let text =
        format!("The service {name} seems to be no server, and does not run. If it forms the cluster, add [setup].");
    Some(Question::new(text))
}

/// Returns the last number in a name.
fn number_in(name: &str) -> Option<u64> {
    name.rsplit(|letter: char| !letter.is_ascii_digit()).find(|digits| !digits.is_empty())?.parse().ok()
}

/// Lets each server start after those that it depends on.
fn delay_dependent_servers(containers: &mut [Container]) {
    // A chain of dependencies has at most one link for each server. That also ends a cycle.
    let mut container_starts = vec![0; containers.len()];
    for _ in 1..containers.len() {
        for (index, container) in containers.iter().enumerate() {
            for dependency in &container.service.dependencies {
                let Some(other) = containers.iter().position(|other| other.service.name == dependency.service) else {
                    continue;
                };
                let delay = if dependency.must_be_healthy {
                    containers[other].launch.start.saturating_add(HEALTHY_DELAY)
                } else {
                    START_DELAY
                };
                container_starts[index] = container_starts[index].max(delay.saturating_add(container_starts[other]));
            }
        }
    }

    for (container, container_start) in containers.iter_mut().zip(container_starts) {
        container.launch.start = container.launch.start.saturating_add(container_start);
    }
}

/// Replaces the fixed addresses of the servers by those of their machines. Returns a question if there are any.
fn replace_fixed_addresses(containers: &mut [Container]) -> Option<Question> {
    let addresses = Vec::from_iter(containers.iter().map(|container| container.service.fixed_address.clone()));
    if addresses.iter().all(Option::is_none) {
        return None;
    }

    // A text is cut after each character that no IPv4 address has: `-join=172.20.0.5:80` has the piece `172.20.0.5:`.
    let is_in_address = |letter: char| letter.is_ascii_digit() || letter == '.';
    let replace = |piece: &str| {
        let address = piece.trim_end_matches(|letter| !is_in_address(letter));
        match addresses.iter().position(|known| known.as_deref() == Some(address)) {
            Some(index) => format!("10.0.0.{}{}", index + 1, &piece[address.len()..]),
            None => piece.to_owned(),
        }
    };
    for Container { launch, .. } in containers {
        for text in launch.args.iter_mut().chain(launch.env.values_mut()) {
            *text = text.split_inclusive(|letter| !is_in_address(letter)).map(replace).collect();
        }
    }
    Some(Question::new(
        "The servers have the addresses 10.0.0.1, 10.0.0.2 and so on here. Check that no file has their fixed ones.",
    ))
}

/// Returns the port of the health check, and then the published ports. If there are none, it takes those of the
/// Dockerfile.
fn client_ports(Container { service, image, .. }: &Container) -> Vec<u16> {
    let port_of_url = |word: &str| word.rsplit_once(':')?.1.split('/').next()?.parse().ok();
    let words = service.health_check.iter().chain(&image.health_check).flat_map(|line| line.split([' ', '"', '\'']));
    let published = if service.ports.is_empty() { &image.ports } else { &service.ports };

    let mut ports = Vec::new();
    for port in words.filter_map(port_of_url).take(1).chain(published.iter().copied()) {
        if !ports.contains(&port) {
            ports.push(port);
        }
    }
    ports
}
