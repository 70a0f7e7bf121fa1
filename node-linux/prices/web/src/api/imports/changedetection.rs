//! Reads the watches in a backup of changedetection.io.
//!
//! A backup is a ZIP file. Its later versions have a folder for each watch and each tag, and the earlier ones have all in
//! `url-watches.json`. Later backups may still contain that file as it was before the change.

use std::{
    collections::BTreeMap,
    io::{Cursor, Read as _},
};

use serde_json::Value;
use symphony_model::definition::RuleTable;
use zip::ZipArchive;

use super::{
    Omission, WantedSite,
    urls::{self, Found},
};

/// Most bytes of JSON that are unpacked.
const JSON_SIZE_MAX: u64 = 16 << 20;

/// The keys of a watch that have no equal here, each with its name for people.
const UNKNOWN_KEYS: [(&str, &str); 9] = [
    ("include_filters", "filters"),
    ("subtractive_selectors", "removed elements"),
    ("ignore_text", "ignored text"),
    ("trigger_text", "trigger text"),
    ("conditions", "conditions"),
    ("notification_urls", "notification URLs"),
    ("proxy", "proxy"),
    ("price_change_max", "upper price limit"),
    ("webdriver_js_execute_code", "script"),
];

const SECONDS: [(&str, u64); 5] =
    [("weeks", 604_800), ("days", 86_400), ("hours", 3600), ("minutes", 60), ("seconds", 1)];

/// The JSON of a backup.
#[derive(Default)]
struct Backup {
    settings: Value,
    /// By their ids.
    watches: BTreeMap<String, Value>,
    tags: BTreeMap<String, Value>,
}

/// Returns none if the content is neither a ZIP file nor JSON.
pub(super) fn read(content: &[u8]) -> Option<Result<Found, String>> {
    let backup = if content.starts_with(b"PK") {
        unpack(content)
    } else if content.trim_ascii_start().starts_with(b"{") && content.len() as u64 <= JSON_SIZE_MAX {
        serde_json::from_slice(content)
            .map(Backup::from_single_file)
            .map_err(|error| format!("the JSON is damaged: {error}"))
    } else {
        return None;
    };
    let no_watches = "the file has no watches of changedetection.io; if it is a workbook, save it as CSV";
    Some(backup.and_then(|backup| if backup.watches.is_empty() { Err(no_watches.into()) } else { Ok(backup.sites()) }))
}

fn unpack(content: &[u8]) -> Result<Backup, String> {
    let damaged = |error: &dyn std::fmt::Display| format!("the ZIP file is damaged: {error}");
    let mut archive = ZipArchive::new(Cursor::new(content)).map_err(|error| damaged(&error))?;
    let mut backup = Backup::default();
    let mut legacy = None;
    let mut restock = Vec::new();
    let mut bytes_left = JSON_SIZE_MAX;
    for index in 0..archive.len() {
        let file = archive.by_index(index).map_err(|error| damaged(&error))?;
        let path = String::from_utf8_lossy(file.name_raw()).into_owned();
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", &path));
        if !["watch.json", "tag.json", "restock_diff.json", "changedetection.json", "url-watches.json"].contains(&name)
        {
            continue;
        }
        let mut json = Vec::new();
        file.take(bytes_left + 1).read_to_end(&mut json).map_err(|error| damaged(&error))?;
        bytes_left = bytes_left.checked_sub(json.len() as u64).ok_or_else(|| {
            format!("the watches have more than {} MiB; import the backup's url-list.txt", JSON_SIZE_MAX >> 20)
        })?;
        let value: Value = serde_json::from_slice(&json).map_err(|error| format!("{path} is damaged: {error}"))?;
        let id = folder.rsplit('/').next().unwrap_or_default().to_owned();
        match name {
            "watch.json" => drop(backup.watches.insert(id, value)),
            "tag.json" => drop(backup.tags.insert(id, value)),
            "restock_diff.json" => restock.push((id, at(&value, "/restock_diff").clone())),
            "changedetection.json" => backup.settings = at(&value, "/settings").clone(),
            _ => legacy = Some(value),
        }
    }
    for (id, settings) in restock {
        backup
            .watches
            .get_mut(&id)
            .and_then(Value::as_object_mut)
            .map(|it| it.insert("restock_settings".into(), settings));
    }
    Ok(legacy
        .filter(|_| backup.settings.is_null() && backup.watches.is_empty())
        .map_or(backup, Backup::from_single_file))
}

impl Backup {
    #[expect(clippy::needless_pass_by_value, reason = "for `map`")]
    fn from_single_file(file: Value) -> Self {
        let watches = at(&file, "/watching").as_object().cloned().unwrap_or_default().into_iter().collect();
        Self { settings: at(&file, "/settings").clone(), watches, tags: BTreeMap::new() }
    }

    fn sites(&self) -> Found {
        let mut sites = Vec::new();
        let mut left_out = Vec::new();
        for watch in self.watches.values() {
            let mut omitted = Vec::new();
            let what = urls::shown(at(watch, "/url").as_str().unwrap_or_default());
            match self.site(watch, &mut omitted) {
                Ok(site) => sites.push(site),
                Err(reason) => left_out.push(Omission::new(&what, reason)),
            }
            left_out
                .extend((!omitted.is_empty()).then(|| Omission::new(what, format!("only its {}", omitted.join(", ")))));
        }
        let reason = "Symphony begins a history of its own, and sends alerts to the recipients on the page Settings";
        left_out.push(Omission::new("the history and the notification settings", reason));
        Found { sites, left_out }
    }

    /// Returns the site for a watch, and adds the parts that it lacks to `omitted`.
    fn site(&self, watch: &Value, omitted: &mut Vec<&str>) -> Result<WantedSite, String> {
        let url = at(watch, "/url").as_str().unwrap_or_default();
        let is_step =
            |step: &Value| !matches!(at(step, "/operation").as_str(), None | Some("Choose one" | "Goto site"));
        if url.contains("{{") || url.contains("{%") {
            return Err("its address is a template".into());
        } else if at(watch, "/method").as_str().is_some_and(|method| method != "GET") {
            return Err("it sends another request than GET".into());
        } else if at(watch, "/browser_steps").as_array().is_some_and(|steps| steps.iter().any(is_step)) {
            return Err("it needs steps in a browser".into());
        }
        let mut wanted = WantedSite::for_product(&urls::parse(url)?);
        let tags: Vec<_> = at(watch, "/tags").as_array().into_iter().flatten().filter_map(|id| self.tag(id)).collect();
        let titles = tags.iter().filter_map(|tag| at(tag, "/title").as_str()).chain(at(watch, "/tag").as_str());
        let titles = titles.flat_map(|title| title.split(',')).map(str::trim).filter(|title| !title.is_empty());
        let own_interval =
            (at(watch, "/time_between_check_use_default") != true).then_some(at(watch, "/time_between_check"));
        let every =
            own_interval.and_then(interval).or_else(|| interval(at(&self.settings, "/requests/time_between_check")));
        let backend = Some(at(watch, "/fetch_backend")).filter(|backend| *backend != "system");
        let backend = backend.unwrap_or(at(&self.settings, "/application/fetch_backend")).as_str();
        wanted.site.tags = Some(titles.map(str::to_owned).collect());
        wanted.site.headers = watch.get("headers").cloned();
        wanted.site.browser = Some(backend.is_some_and(|backend| backend != "html_requests"));
        wanted.site.every = every;
        wanted.title = at(watch, "/title").as_str().map(str::to_owned);
        wanted.paused = at(watch, "/paused") == true;

        let overriding = tags.iter().find(|tag| at(tag, "/overrides_watch") == true);
        let places =
            ["/processor_config_restock_diff", "/restock_settings"].map(|key| at(overriding.unwrap_or(&watch), key));
        let restock = places.into_iter().find(|settings| is_set(settings)).unwrap_or(&Value::Null);
        if at(watch, "/processor") != "restock_diff" {
            omitted.push("watch of the text (price and stock are tracked)");
        }
        let is_used = |key: &str| [watch, restock].iter().any(|keys| keys.get(key).is_some_and(is_set));
        omitted.extend(UNKNOWN_KEYS.into_iter().filter(|(key, _)| is_used(key)).map(|(_, name)| name));
        if at(watch, "/notification_muted") != true {
            wanted.rule = Some(rule(restock, at(watch, "/restock/currency"), omitted))
                .filter(|rule| *rule != RuleTable::default());
        }
        Ok(wanted)
    }

    fn tag(&self, id: &Value) -> Option<&Value> {
        self.tags.get(id.as_str()?).or_else(|| at(&self.settings, "/application/tags").get(id.as_str()?))
    }
}

fn rule(restock: &Value, currency: &Value, omitted: &mut Vec<&str>) -> RuleTable {
    let mut rule = urls::usual_rule();
    let number = |key| {
        Some(at(restock, key)).filter(|it| is_set(it)).map(|it| it.as_str().map_or(it.to_string(), str::to_owned))
    };
    let currency =
        currency.as_str().filter(|code| code.len() == 3 && code.bytes().all(|byte| byte.is_ascii_uppercase()));
    rule.price_fell = number("/price_change_threshold_percent").map(Value::from).or(rule.price_fell);
    match (number("/price_change_min"), currency) {
        _ if at(restock, "/follow_price_changes") == false => rule.price_fell = None,
        (Some(limit), Some(currency)) => {
            rule.price_fell = None;
            rule.price_below = Some(format!("{limit} {currency}"));
        }
        (Some(_), None) => omitted.push("price limit, whose currency is unknown (any fall is reported)"),
        (None, _) => {}
    }
    match at(restock, "/in_stock_processing").as_str() {
        Some("off") => rule.back_in_stock = None,
        Some("all_changes") => rule.out_of_stock = Some(true),
        _ => {}
    }
    rule
}

fn interval(parts: &Value) -> Option<String> {
    let seconds = SECONDS.into_iter().filter_map(|(unit, seconds)| parts.get(unit)?.as_u64()?.checked_mul(seconds));
    Some(seconds.fold(0, u64::saturating_add)).filter(|seconds| *seconds > 0).map(|seconds| format!("{seconds}s"))
}

fn at<'a>(value: &'a Value, pointer: &str) -> &'a Value {
    value.pointer(pointer).unwrap_or(&Value::Null)
}

fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(truth) => *truth,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(values) => values.iter().any(is_set),
        Value::Object(keys) => keys.values().any(|value| !value.is_null()),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use serde_json::json;
    use zip::{ZipWriter, write::SimpleFileOptions};

    use super::*;

    fn found(files: &[(&str, Value)]) -> (Value, Vec<Omission>) {
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, json) in files {
            archive.start_file(*name, SimpleFileOptions::default()).unwrap();
            archive.write_all(json.to_string().as_bytes()).unwrap();
        }
        let Found { sites, left_out } = read(archive.finish().unwrap().get_ref()).unwrap().unwrap();
        (json!(sites), left_out)
    }

    #[test]
    fn both_forms_of_a_backup_give_the_same_sites() {
        let watch = json!({
            "url": "https://a.example/oak", "processor": "restock_diff", "tags": ["t"], "paused": true, "headers": {},
            "fetch_backend": "system", "time_between_check": {"minutes": 5}, "time_between_check_use_default": true,
            "restock": {"currency": "EUR"}, "title": "Our table",
        });
        let restock = json!({"price_change_min": 199.5, "in_stock_processing": "off"});
        let mut settings = json!({"requests": {"time_between_check": {"hours": 3, "days": null}}, "application": {}});
        let later = found(&[
            ("changedetection.json", json!({"settings": settings})),
            ("url-watches.json", json!({"watching": {"old": {"url": "https://deleted.example/"}}})),
            ("t/tag.json", json!({"title": "Wood"})),
            ("w/restock_diff.json", json!({"restock_diff": restock})),
            ("w/watch.json", watch.clone()),
        ]);
        let mut watch = watch;
        watch["restock_settings"] = restock;
        settings["application"]["tags"] = json!({"t": {"title": "Wood"}});
        assert_eq!(found(&[("url-watches.json", json!({"watching": {"w": watch}, "settings": settings}))]), later);
        let site = json!({
            "start": ["https://a.example/oak"], "products_only": true, "tags": ["Wood"], "every": "10800s", "headers": {},
            "browser": false,
        });
        assert_eq!(
            later.0,
            json!([{"site": site, "rule": {"price_below": "199.5 EUR"}, "paused": true, "title": "Our table"}])
        );
    }

    #[test]
    fn what_has_no_equal_is_named() {
        let (sites, left_out) = found(&[
            ("1/watch.json", json!({"url": "https://a.example/1", "method": "POST"})),
            ("2/watch.json", json!({"url": "file:///etc/passwd"})),
            ("3/watch.json", json!({"url": "https://a.example/3", "include_filters": [".price"], "ignore_text": [""]})),
        ]);
        assert_eq!((sites.as_array().unwrap().len(), left_out.len()), (1, 4));
        assert!(left_out[2].reason.contains("filters") && !left_out[2].reason.contains("ignored"), "{left_out:?}");
    }
}
