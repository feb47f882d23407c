//! Decides which file answers a request, and with which status and headers.

use crate::answer::{Answer, Body, Request};
use crate::conditions::{self, Selection};
use crate::folder::{Entry, Folder};
use crate::rules::{self, Locations, Outcome};
use crate::settings::Settings;
use crate::{encoding, file_name, url_path};
use std::io;
use std::path::PathBuf;
use std::rc::Rc;

#[cfg(test)]
mod tests;

const INDEX: &str = "index.html";
const NOT_FOUND_PAGE: &str = "404.html";
/// The request headers on which the answer for an unknown path depends.
const VARY_UNKNOWN: &str = "accept, accept-encoding, sec-fetch-mode";

/// A folder that is served.
pub struct Site {
    folder: Folder,
    /// With these, the site answers as nginx would.
    pub locations: Option<Rc<Locations>>,
    fallback: Option<bool>,
    /// Whether routes may repeat an answer without asking again.
    is_constant: bool,
}

/// What a path leads to.
enum Route {
    File(Rc<Entry>, Role),
    Redirect(String),
    NotFound,
}

/// Why a file is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Requested,
    Fallback,
    ErrorPage(u16),
}

impl Site {
    /// `root` must be a path without links.
    pub fn new(root: PathBuf, settings: Settings) -> Self {
        Self {
            folder: Folder::new(root, settings),
            locations: None,
            fallback: settings.fallback,
            is_constant: settings.immutable && !settings.access_log,
        }
    }

    /// Answers a request.
    ///
    /// Returns `None` while a large file is being hashed. The caller lets other requests run, and
    /// then calls again.
    pub fn answer(&mut self, request: &Request<'_>) -> io::Result<Option<Answer>> {
        if !matches!(request.method, "GET" | "HEAD") {
            let answer = Answer::text(405, "method not allowed").header("allow", "GET, HEAD");
            return Ok(Some(answer));
        }

        if let Some(locations) = self.locations.clone() {
            return self.answer_by_rules(request, &locations);
        }
        Ok(Some(match self.route(request)? {
            Route::File(entry, role) => return self.send(request, &entry, role),
            Route::Redirect(url) => Answer::text(301, "moved").header("location", url),
            Route::NotFound => Answer::text(404, "not found").header("vary", VARY_UNKNOWN),
        }))
    }

    fn answer_by_rules(
        &mut self,
        request: &Request<'_>,
        locations: &Locations,
    ) -> io::Result<Option<Answer>> {
        let (path, query) = request.path_and_query();
        let Some(path) = url_path::normalise(path) else {
            return Ok(Some(Answer::text(400, "invalid path")));
        };
        let Some(decision) = locations.decide(path.clone(), &mut self.folder)? else {
            return Ok(Some(Answer::text(404, "not found")));
        };

        let answer = match decision.outcome {
            Outcome::File(entry) => {
                // A fallback answers any number of paths, so routes must not keep it.
                let is_requested = decision.path == path
                    || path.ends_with('/') && decision.path.starts_with(&path);
                let role = match decision.status {
                    Some(status) if status != 200 => Role::ErrorPage(status),
                    _ if is_requested => Role::Requested,
                    _ => Role::Fallback,
                };
                let mut answer = self.send(request, &entry, role)?;

                let headers = answer.iter_mut().flat_map(|it| &mut it.headers);
                for (name, value) in headers {
                    if name == "content-type" && value == file_name::UNKNOWN_TYPE {
                        *value = file_name::known_content_type(&decision.path)
                            .unwrap_or_else(|| decision.location.reply_type.clone())
                            .into();
                    }
                }
                answer
            }
            Outcome::Folder => {
                let url = url_path::folder_url(decision.path.trim_matches('/'), query);
                Some(Answer::text(301, "moved").header("location", url))
            }
            Outcome::Text(status @ (301..=303 | 307 | 308), url) => {
                Some(Answer::text(status, "moved").header("location", url.to_owned()))
            }
            Outcome::Status(status @ (204 | 304)) | Outcome::Text(status @ (204 | 304), _) => {
                Some(Answer::new(status))
            }
            Outcome::Text(status, text) => {
                let known = file_name::known_content_type(&decision.path);
                let content_type = known.unwrap_or_else(|| decision.location.reply_type.clone());
                let body = Body::Memory(text.as_bytes().into(), 0..text.len());
                Some(Answer::new(decision.status.unwrap_or(status)).content(content_type, body))
            }
            Outcome::Status(status) => Some(Answer::text(status, &format!("status {status}"))),
        };

        Ok(answer.map(|mut answer| {
            rules::add_headers(decision.location, &mut answer);
            answer
        }))
    }

    fn route(&mut self, request: &Request<'_>) -> io::Result<Route> {
        let (path, query) = request.path_and_query();
        let Some(name) = url_path::decode(path) else {
            return self.not_found();
        };

        let found = if name.is_empty() {
            self.folder.find(INDEX)?
        } else if path.ends_with('/') {
            self.folder.find(&[&name, "/", INDEX].concat())?
        } else if let Some(entry) = self.folder.find(&name)? {
            Some(entry)
        } else if let Some(entry) = self.folder.find(&[&name, ".html"].concat())? {
            Some(entry)
        } else if self.folder.find(&[&name, "/", INDEX].concat())?.is_some() {
            return Ok(Route::Redirect(url_path::folder_url(&name, query)));
        } else {
            None
        };
        if let Some(entry) = found {
            return Ok(Route::File(entry, Role::Requested));
        }

        if self.has_fallback()?
            && is_navigation(request, &name)
            && let Some(index) = self.folder.find(INDEX)?
        {
            return Ok(Route::File(index, Role::Fallback));
        }
        self.not_found()
    }

    fn has_fallback(&mut self) -> io::Result<bool> {
        match self.fallback {
            Some(forced) => Ok(forced),
            None => Ok(self.folder.find(NOT_FOUND_PAGE)?.is_none()),
        }
    }

    fn not_found(&mut self) -> io::Result<Route> {
        let page = self.folder.find(NOT_FOUND_PAGE)?;
        Ok(page.map_or(Route::NotFound, |page| {
            Route::File(page, Role::ErrorPage(404))
        }))
    }

    fn send(
        &mut self,
        request: &Request<'_>,
        entry: &Rc<Entry>,
        role: Role,
    ) -> io::Result<Option<Answer>> {
        let (source, encoding) = self.choose_copy(request, entry)?;
        let Some(mut content) = self.folder.open(&source, request.now)? else {
            return Ok(None);
        };
        let (size, etag) = (content.size, content.etag.take());

        let mut answer = Answer::new(200);
        answer = match role {
            Role::Requested => answer
                .header("cache-control", entry.cache_control)
                .header("vary", "accept-encoding"),
            Role::Fallback | Role::ErrorPage(_) => answer
                .header("cache-control", file_name::REVALIDATE)
                .header("vary", VARY_UNKNOWN),
        };

        if self.is_constant && role == Role::Requested {
            answer = answer.header("minicloud-constant", "true");
        }

        // Conditions and ranges apply only to a response that would otherwise succeed.
        let mut selection = Selection::Whole;
        if let Role::ErrorPage(status) = role {
            answer.status = status;
        } else {
            selection = conditions::select(request, etag.as_deref(), size);
            answer = answer.header("accept-ranges", "bytes");
            answer
                .headers
                .extend(etag.map(|tag| ("etag".into(), tag.into())));
        }

        let range = match selection {
            Selection::Whole => 0..size,
            Selection::Part(part) => {
                let range = format!("bytes {}-{}/{size}", part.start, part.end - 1);
                answer = answer.header("content-range", range);
                answer.status = 206;
                part
            }
            Selection::NotModified => {
                answer.status = 304;
                return Ok(Some(answer));
            }
            Selection::PreconditionFailed => {
                return Ok(Some(Answer::text(412, "the file has changed")));
            }
            Selection::Unsatisfiable => {
                let answer = Answer::text(416, "the range is outside of the file");
                return Ok(Some(
                    answer.header("content-range", format!("bytes */{size}")),
                ));
            }
        };

        if let Some(encoding) = encoding {
            answer = answer.header("content-encoding", encoding);
        }
        let body = content.into_body(range)?;
        Ok(Some(answer.content(entry.content_type.clone(), body)))
    }

    /// Returns the best compressed copy with its encoding, or else the file itself.
    fn choose_copy(
        &mut self,
        request: &Request<'_>,
        entry: &Rc<Entry>,
    ) -> io::Result<(Rc<Entry>, Option<&'static str>)> {
        if let Some(header) = request.header("accept-encoding") {
            for encoding in encoding::accepted(&header) {
                if let Some(copy) = self.folder.find_copy(entry, encoding.suffix)? {
                    return Ok((copy, Some(encoding.name)));
                }
            }
        }

        Ok((entry.clone(), None))
    }
}

/// Whether a request asks for a page, and not for a script, an image or data.
fn is_navigation(request: &Request<'_>, name: &str) -> bool {
    if name.starts_with(url_path::WELL_KNOWN) {
        return false;
    }

    let accept = request.header("accept");
    if (accept.as_ref()).is_some_and(|types| types.contains("text/html")) {
        return true;
    }

    // curl and some crawlers accept everything. So does `fetch` in a browser, but it names its mode.
    let has_extension = name.rsplit('/').next().unwrap_or(name).contains('.');
    !has_extension
        && accept.is_none_or(|types| types == "*/*")
        && request.header("sec-fetch-mode").is_none()
}
