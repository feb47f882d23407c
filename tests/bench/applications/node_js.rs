//! The templates that are Node.js applications: one task beside one process of Node.js, and their wake.
use super::{frameworks, wake};
use crate::figure::Figure;
use crate::peer::program;
use crate::wrk::Wrk;

pub(crate) const TEMPLATES: [&str; 2] = ["express", "sveltekit"];

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let mut figures = Vec::new();
    for template in TEMPLATES {
        figures.extend(frameworks::measure(&wrk, template)?);
        figures.extend(wake::of_template(template)?);
    }
    Ok(figures)
}
