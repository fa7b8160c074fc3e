//! Writes the runs of some series as CSV or JSON. Times are simulated microseconds, and their names end with `_us`.

use super::{Distribution, Measurement, Point, Quantity, Series};
use serde_json::{Map, Value, json};

/// The start of every CSV file.
pub const CSV_MARK: &str = "series,seed,";
/// The start of every JSON file.
pub const JSON_MARK: &str = "{\"measured\":";

/// Returns one row for each run. A quantity that a run lacks is empty.
#[must_use]
pub fn csv(all_series: &[Series]) -> String {
    let mut text = format!("{CSV_MARK}{},never_recovered\n", Quantity::ALL.map(Quantity::column).join(","));
    for series in all_series {
        let label = csv_text(&series.label);
        for (seed, run) in &series.runs {
            let cell = |quantity: Quantity| quantity.value_in(run).map(|value| quantity.format_exactly(value));
            let cells = Quantity::ALL.map(|quantity| cell(quantity).unwrap_or_default());
            text += &format!("{label},{seed},{},{}\n", cells.join(","), run.never_recovered());
        }
    }
    text
}

/// Quotes a text. A spreadsheet would run one that begins like a formula, so that gets an apostrophe.
fn csv_text(text: &str) -> String {
    let guard = if text.starts_with(['=', '+', '-', '@', '\t', '\r']) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}

/// Returns the statistics and the runs of each series, as one line.
#[must_use]
pub fn json(all_series: &[Series]) -> String {
    json!({ "measured": Value::from_iter(all_series.iter().map(json_of_series)) }).to_string() + "\n"
}

fn json_of_series(series: &Series) -> Value {
    let mut statistics = Map::new();
    for quantity in Quantity::ALL {
        let distribution = Distribution::new(series, quantity);
        let summary = distribution.map(|distribution| json_of_distribution(&distribution, quantity, series));
        statistics.insert(quantity.column(), summary.into());
    }

    let runs = series.runs.iter().map(|(seed, run)| json_of_run(*seed, run));
    json!({
        "label": series.label,
        "never_recovered": series.never_recovered(),
        "statistics": statistics,
        "runs": Value::from_iter(runs),
    })
}

fn json_of_distribution(distribution: &Distribution, quantity: Quantity, series: &Series) -> Value {
    let run = |run: Point| {
        let Point { value, is_open, seed } = distribution.statistic_at(run);
        json!({ "value": number(quantity, value), "open": is_open, "seed": seed, "command": series.command_of(seed) })
    };
    json!({
        "runs": distribution.points().len(),
        "mean": number(quantity, distribution.mean()),
        "median": run(distribution.median()),
        "p99": run(distribution.percentile(99)),
        "worst": run(distribution.worst()),
    })
}

fn json_of_run(seed: u64, run: &Measurement) -> Value {
    let mut fields = Map::new();
    fields.insert("seed".into(), seed.into());
    fields.insert("never_recovered".into(), run.never_recovered().into());
    for quantity in Quantity::ALL {
        fields.insert(quantity.column(), quantity.value_in(run).map(|value| number(quantity, value)).into());
    }
    fields.into()
}

fn number(quantity: Quantity, value: u64) -> Value {
    Value::Number(quantity.format_exactly(value).parse().expect("a decimal is a number in JSON"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_have_the_exact_values() {
        let run = Measurement {
            leaderless: Some(1_500_001),
            messages: Some([25, 2]),
            ends_without_leader: true,
            ..Measurement::default()
        };
        let command = Some(["run --seed ".to_owned(), " --nodes 3".to_owned()]);
        let all_series = [Series { label: "=a,\"b\"".into(), runs: [(7, run)].into(), command }];

        let header =
            "series,seed,leaderless_us,write_gap_us,latency_us,latency_p99_us,elections,terms,messages,never_recovered";
        assert_eq!(csv(&all_series), format!("{header}\n\"'=a,\"\"b\"\"\",7,1500001,,,,,,12.5,true\n"));

        let text = json(&all_series);
        let series = &serde_json::from_str::<Value>(&text).unwrap()["measured"][0];
        let worst = json!({ "value": 1_500_001, "open": true, "seed": 7, "command": "run --seed 7 --nodes 3" });
        assert!(text.starts_with(JSON_MARK));
        assert_eq!(series["statistics"]["leaderless_us"]["worst"], worst);
        assert_eq!(series["statistics"]["latency_us"], Value::Null);
        assert_eq!(series["runs"][0]["messages"].to_string(), "12.5");
    }
}
