//! Runs and plots the page's *experiments*, which measure a quantity, such as the length of an outage, over many seeds.
//!
//! Several workers run seeds with a [`Setup`], and one collects their results in a [`Study`]. A *curve* is the
//! distribution of the quantity for one variant of the scenario, with a dot for each seed. Results travel as JSON.

use crate::settings::prepare;
use raftbox_scenario::Scenario;
use raftbox_teaching::experiment::{self, FILE, Run};
use raftbox_tools::measure::plot::{self, Layout};
use raftbox_tools::measure::{Distribution, Measurement, Quantity, Series, answer, cutoff, export};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the prepared experiments, their scenarios, and the quantities.
#[wasm_bindgen]
#[must_use]
pub fn experiments() -> String {
    let (experiments, scenarios) = experiment::catalog();
    let quantities = Quantity::ALL.map(|quantity| json!({ "name": quantity.name(), "title": quantity.title() }));
    json!({ "experiments": experiments, "scenarios": scenarios, "quantities": quantities }).to_string()
}

/// A scenario that is ready to run.
#[wasm_bindgen]
pub struct Setup(Scenario);

#[wasm_bindgen]
impl Setup {
    /// Reads a scenario.
    ///
    /// # Errors
    /// If it is invalid.
    #[wasm_bindgen(constructor)]
    pub fn new(text: &str) -> Result<Setup, JsError> {
        let has_built_in_node = true;
        let (scenario, _) = experiment::read(FILE, text, has_built_in_node)?;
        Ok(Self(scenario))
    }

    /// Runs a seed, and returns its result.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn run(&self, seed: u32) -> Result<String, JsError> {
        let (engine, header) = prepare(&self.0, seed.into())?;
        Ok(serde_json::to_string(&experiment::run(&engine, &header)?)?)
    }
}

/// The measurement of each seed in each curve. The page chooses the numbers of the curves.
#[wasm_bindgen]
#[derive(Default)]
pub struct Study(BTreeMap<u32, BTreeMap<u64, Measurement>>);

#[wasm_bindgen]
impl Study {
    /// Creates a study without curves.
    #[wasm_bindgen(constructor)]
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a list of results of [`Setup::run`] to a curve.
    ///
    /// # Errors
    /// If it is no such list.
    pub fn add(&mut self, curve: u32, runs: &str) -> Result<(), JsError> {
        let runs: Vec<Run> = serde_json::from_str(runs)?;
        self.0.entry(curve).or_default().extend(runs.into_iter().map(|run| (run.seed, run.measurement)));
        Ok(())
    }

    /// Forgets a curve.
    pub fn remove(&mut self, curve: u32) {
        self.0.remove(&curve);
    }

    /// Returns the plot of some curves, its dots, a sentence that compares them, and a row of the table for each.
    ///
    /// `curves` is a list of `[number, label, phrase]`. The phrase names the curve in that sentence.
    ///
    /// # Errors
    /// If `curves` is no such list, or there is no such quantity.
    pub fn report(&self, curves: &str, quantity: &str, width: u32) -> Result<String, JsError> {
        let (mut all_series, phrases) = self.select(curves)?;
        let quantity = parse_quantity(quantity)?;
        cutoff::align(&mut all_series, quantity);
        let plot = plot::draw(&all_series, quantity, Layout { width: width.into(), has_legend: false });

        let dot = |dot: &plot::Dot| {
            let [x, y] = dot.position;
            json!([dot.series, dot.point.seed, x, y, dot.point.format(quantity)])
        };
        let row = |series: &Series| {
            let distribution = Distribution::new(series, quantity);
            let examples = distribution.as_ref().map(|distribution| {
                let runs = [50, 99, 100].map(|percent| distribution.percentile(percent));
                runs.map(|run| (run.seed, run.format(quantity)))
            });
            json!({
                "runs": series.runs.len(),
                "missing": series.runs.len() - distribution.as_ref().map_or(0, |distribution| distribution.points().len()),
                "whyMissing": quantity.why_missing(),
                "cells": distribution.as_ref().map(Distribution::format_row),
                "examples": examples,
            })
        };
        let report = json!({
            "svg": plot.svg,
            "dots": Value::from_iter(plot.dots.iter().map(dot)),
            "answer": answer::sentence(&all_series, &phrases, quantity),
            "rows": Value::from_iter(all_series.iter().map(row)),
        });
        Ok(report.to_string())
    }

    /// Returns a file that the command would write for these curves: `csv`, `json` or `svg`.
    ///
    /// # Errors
    /// As for `report`.
    pub fn file(&self, curves: &str, quantity: &str, extension: &str) -> Result<String, JsError> {
        let (all_series, _) = self.select(curves)?;
        Ok(match extension {
            "csv" => export::csv(&all_series),
            "json" => export::json(&all_series),
            _ => plot::draw(&all_series, parse_quantity(quantity)?, Layout::FILE).svg,
        })
    }

    /// Returns the series of some curves, and their phrases.
    fn select(&self, curves: &str) -> Result<(Vec<Series>, Vec<String>), JsError> {
        let curves: Vec<(u32, String, String)> = serde_json::from_str(curves)?;
        let series_and_phrase = |(curve, label, phrase)| {
            let runs = self.0.get(&curve).cloned().unwrap_or_default();
            (Series { label, runs, command: None }, phrase)
        };
        Ok(curves.into_iter().map(series_and_phrase).unzip())
    }
}

fn parse_quantity(name: &str) -> Result<Quantity, JsError> {
    name.parse().map_err(|error: String| JsError::new(&error))
}
