//! The template `go`: one task beside the native program on one core.
use super::frameworks;
use crate::figure::Figure;
use crate::peer::program;
use crate::wrk::Wrk;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    program("go", "golang")?;
    frameworks::measure(&Wrk(program("wrk", "wrk")?), "go")
}
