//! Lists sites, feeds and rules in pages, with their latest runs.

use symphony_adapters::{sql::DatabaseError, unix_time::now_ms};
use symphony_model::{
    definition::{Definition, DefinitionQuery, DefinitionView, Kind},
    health::Condition,
    records::{Page, Token},
};

use crate::changes::history;
use crate::definitions::rows::Row;
use crate::lists::findings;
use crate::query::{cursor, value};
use crate::sites::runs;
use crate::store::Store;

const BY_NAME: &str = "
    SELECT revision, body FROM definitions WHERE kind = $1 AND name > $2 AND state IN ('active', 'paused')
    ORDER BY name LIMIT $3";

/// Returns the first `$2` names after `$1` that items have. The recursion jumps along the index.
pub(crate) const WITH_ITEMS: &str = "
    WITH RECURSIVE names (site) AS (
        SELECT MIN(site) FROM items WHERE site > $1
        UNION ALL SELECT (SELECT MIN(items.site) FROM items WHERE items.site > names.site) FROM names
        WHERE names.site IS NOT NULL)
    SELECT site FROM names WHERE site IS NOT NULL LIMIT $2";

/// Returns the names of sites and feeds with runs, of defined sites, and the names `$1`, the worst at the time `$2` first.
/// The ranks are the stored conditions, `$5` for a late site, and `$6` for one of the `failing` managed sites. A paused
/// site comes last.
const WORST_FIRST: &str = "
    SELECT name FROM (
        SELECT name, CASE WHEN name IN (SELECT name FROM failing) THEN $6
            WHEN condition < $5 AND overdue_at_ms < $2 THEN $5 ELSE condition END AS rank FROM sites
        UNION ALL SELECT name, 0 FROM definitions WHERE kind = 'site' AND state IN ('active', 'paused')
        AND NOT EXISTS (SELECT 1 FROM sites WHERE sites.name = definitions.name)
        UNION ALL SELECT value ->> 0, 0 FROM jsonb_array_elements($1::jsonb)
        WHERE NOT EXISTS (SELECT 1 FROM sites WHERE sites.name = value ->> 0)
    ) AS listed WHERE name NOT IN (
        SELECT name FROM definitions AS removed WHERE state = 'removed' AND kind <> 'rule' AND NOT EXISTS (
            SELECT 1 FROM definitions WHERE kind IN ('site', 'feed') AND name = removed.name AND state <> 'removed'))
    ORDER BY CASE WHEN name IN (SELECT name FROM definitions WHERE state = 'paused' AND kind <> 'rule') THEN -1 ELSE rank END
        DESC, name LIMIT $3 OFFSET $4";

const UNJUDGED: &str = "SELECT name FROM sites WHERE judged_at_ms <> stored_at_ms LIMIT 100";

impl Store {
    /// Returns a page of definitions by name, with their secrets. The sites include those that only items tell of.
    pub async fn definitions(
        &self,
        kind: Kind,
        query: &DefinitionQuery,
    ) -> Result<Page<DefinitionView>, DatabaseError> {
        let limit = cursor::limit(query.limit)? as usize;
        let after = query.cursor.as_deref().unwrap_or_default();
        let rows: Vec<Row> = self.read(BY_NAME, &[&kind.name(), &after, &(limit + 1)]).await?.all()?;
        let mut found: Vec<_> = rows.into_iter().map(|row| row.body).collect();
        // A page of sites has two parts: the definitions, and the names that only items have. Each part is read up to the
        // limit, so the page must end where the first of them is cut off.
        let mut end = None;
        if kind == Kind::Site {
            let names: Vec<String> = self.read(WITH_ITEMS, &[&after, &(limit + 1)]).await?.column()?;
            let catalog = self.catalog(kind, &names.iter().map(String::as_str).collect::<Vec<_>>()).await?;
            found.extend(names.iter().filter_map(|name| catalog.undefined(name)));
            found.sort_by(|one, other| one.name.cmp(&other.name));
            end = names.get(limit - 1).filter(|_| names.len() > limit).cloned();
        }
        let last = found.get(limit - 1).filter(|_| found.len() > limit).map(|last| last.name.clone());
        let next = end.into_iter().chain(last).min();
        found.retain(|definition| next.as_ref().is_none_or(|next| definition.name <= *next));
        Ok(Page { rows: self.with_runs(found).await?, next })
    }

    /// Returns some sites and feeds, the worst first. `others` are the names that items have, but no defined site.
    pub async fn worst_sites(
        &self,
        others: &[&str],
        now_ms: i64,
        (skipped, limit): (u32, u32),
    ) -> Result<Vec<DefinitionView>, DatabaseError> {
        let others = value::keys(others.iter())?;
        let late = Condition::Overdue as i64;
        let failing = Condition::Broken as i64;
        let managed = self.extension().managed_sites();
        let statement =
            format!("WITH failing AS (SELECT name FROM {managed} AS managed WHERE has_problem = 1) {WORST_FIRST}");
        let values = value::Values::new(&[&others, &now_ms, &limit, &skipped, &late, &failing])?;
        let names: Vec<String> = self.session().await?.run_recurring(statement, values).await?.column()?;
        let names: Vec<_> = names.iter().map(String::as_str).collect();
        let catalog = self.catalog(Kind::Site, &names).await?;
        let definition = |name: &&str| {
            let defined = catalog.get(Kind::Site, name).or_else(|| catalog.get(Kind::Feed, name));
            defined.cloned().unwrap_or_else(|| Definition::undefined(name))
        };
        self.with_runs(names.iter().map(definition).collect()).await
    }

    /// Adds the latest runs to definitions, and the errors of their links.
    pub async fn with_runs(&self, definitions: Vec<Definition>) -> Result<Vec<DefinitionView>, DatabaseError> {
        let names = value::keys(definitions.iter().filter(|it| it.kind.has_items()).map(|it| &it.name))?;
        let mut runs = self.health_facts(&names).await?;
        let view = |definition: Definition| match runs.remove(&definition.name) {
            Some(facts) => DefinitionView {
                condition: Some(facts.health(now_ms()).condition()),
                running_since_ms: facts.running_since_ms(),
                last_run: facts.result,
                ..definition.into()
            },
            None => definition.into(),
        };
        let mut views: Vec<_> = definitions.into_iter().map(view).collect();
        let last_runs = views.iter_mut().filter_map(|view| Some((&view.name, view.last_run.as_mut()?)));
        findings::hide_guarded(self, last_runs.collect()).await?;

        if views.iter().any(|view| view.kind == Kind::Feed) {
            let mut errors = self.link_errors().await?;
            views.iter_mut().for_each(|view| view.link_error = errors.remove(&view.name));
        }
        Ok(views)
    }

    /// Notes the condition of some sites whose runs an earlier release has stored. Call it until it returns false.
    pub async fn catch_up_sites(&self, token: &Token) -> Result<bool, DatabaseError> {
        let names: Vec<String> = self.read(UNJUDGED, &[]).await?.column()?;
        if names.is_empty() {
            return Ok(false);
        }
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        for name in names {
            let runs = runs::read(&mut write.session, &name).await?.unwrap_or_default();
            runs::judge(&mut write, &name, &runs).await?;
        }
        write.commit().await.map(|()| true)
    }
}
