//! The form for the mail server on the Settings page.

use axum::http::Method;
use maud::{Markup, html};
use serde_json::{Value, json};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::secret::PLACEHOLDER;
use symphony_notify::preferences::{Encryption, MailServer, OauthClient};
use symphony_routes::previews::SampleRequest;

use crate::ui::{
    forms::{
        form::{self, Control, FormData, Input},
        operator::Operator,
    },
    widgets::value,
};

pub(super) const PATH: &str = "/v1/settings/mail";

const ENCRYPTIONS: &[(&str, &str)] =
    &[("starttls", "STARTTLS (port 587)"), ("tls", "TLS (port 465)"), ("none", "None (port 25)")];

/// Those of the server, and then those of OAuth.
pub(super) const INPUTS: [Input; 11] = [
    Input::new("host", "Mail server", Control::Text, "Such as `smtp.example.org`."),
    Input::new("encryption", "Encryption", Control::Choice(ENCRYPTIONS), ""),
    Input::new("port", "Port", Control::Number, "Empty for the usual one."),
    Input::new("user", "User", Control::Text, ""),
    Input::new(
        "password",
        "Password of the account",
        Control::Secret,
        "Gmail and iCloud want an app password. For Microsoft 365, leave it empty, and fill in the part below.",
    ),
    Input::new("to", "Recipients", Control::Words, "With commas between them."),
    Input::new(
        "from",
        "Sender",
        Control::Text,
        "Empty for the user if that is an address, or else the first recipient.",
    ),
    Input::new("tenant", "Tenant", Control::Text, "Its ID or its domain. For another provider, the URL of the tokens."),
    Input::new("client_id", "Client ID", Control::Text, "The ID of the application."),
    Input::new("client_secret", "Client secret", Control::Secret, "Its value, not its ID."),
    Input::new("scope", "Scope", Control::Text, "Empty for Microsoft 365."),
];

/// Number of the inputs that belong to the server.
const SERVER_INPUTS: usize = 7;

/// Microsoft's token endpoint, before and after the tenant.
const TOKEN_URL_START: &str = "https://login.microsoftonline.com/";
const TOKEN_URL_END: &str = "/oauth2/v2.0/token";

/// Returns the values of the inputs for a response of [`PATH`].
pub(super) fn shown(stored: &Value) -> Value {
    let Some(mut keys) = stored.as_object().cloned() else { return json!({"encryption": "starttls"}) };
    if let Some(Value::Object(oauth)) = keys.remove("oauth") {
        let url = oauth.get("token_url").and_then(Value::as_str).unwrap_or_default();
        let tenant = url.strip_prefix(TOKEN_URL_START).and_then(|rest| rest.strip_suffix(TOKEN_URL_END));
        keys.insert("tenant".to_owned(), tenant.filter(|tenant| is_tenant(tenant)).unwrap_or(url).into());
        keys.extend(oauth);
    }
    Value::Object(keys)
}

pub(super) fn form(data: &FormData, is_stored: bool, uses_configured_server: bool) -> Markup {
    let (server, oauth) = INPUTS.split_at(SERVER_INPUTS);
    html! {
        @if uses_configured_server {
            p { (value::prose("The server of `[mail]` in the configuration is used, unless you name another one here.")) }
        }
        (form::inputs(server, data))
        fieldset {
            legend { "Microsoft 365: OAuth instead of a password" }
            (form::inputs(oauth, data))
        }
        p.hint { (value::prose("For Microsoft 365, the server is `smtp.office365.com`, and the user is the mailbox's address.")) }
        div.toolbar {
            button name="action" value="test_mail" { "Save and send a test" }
            button.quiet name="action" value="mail" { "Save" }
            @if is_stored { button.quiet name="action" value="forget_mail" { "Forget this server" } }
        }
    }
}

/// Sends the form to the API, and returns the notice of the success.
///
/// Takes the client secret out of `data`, because a refused form is shown again.
pub(super) async fn execute(operator: &Operator, data: &mut FormData) -> Result<Markup, Problem> {
    let typed = data.clone();
    if typed.get("client_secret") != PLACEHOLDER {
        data.set("client_secret", "");
    }

    match typed.get("action") {
        "forget_mail" => operator.request::<()>(Method::DELETE, PATH).await?,
        // A form with neither a host nor an application saves nothing, and tests the present server.
        "test_mail" if !typed.has("host") && !has_oauth(&typed) => return test(operator).await,
        "test_mail" => {
            save(operator, &typed).await?;
            if typed.has("client_secret") {
                data.set("client_secret", PLACEHOLDER);
                data.set("password", "");
            }
            return test(operator).await.map_err(form::saved_but_not_sent);
        }
        _ => save(operator, &typed).await?,
    }
    Ok(form::success("Saved."))
}

async fn save(operator: &Operator, data: &FormData) -> Result<(), Problem> {
    operator.send(Method::PUT, PATH, &mail_server(data)?).await.map_err(|problem| {
        let Mistake { key, reason } = Mistake::from_problem(&problem);
        match key.as_deref().and_then(|key| key.strip_prefix("oauth.")) {
            Some("token_url") => Mistake::new("tenant", reason).into(),
            Some(input) => Mistake::new(input, reason).into(),
            None => problem,
        }
    })
}

async fn test(operator: &Operator) -> Result<Markup, Problem> {
    let outcome = operator.send_sample(SampleRequest::default()).await?;
    Ok(form::success(&format!("A test was {outcome}.")))
}

fn mail_server(data: &FormData) -> Result<MailServer, Problem> {
    let port = data.filled("port").map(str::parse).transpose();
    let port = port.map_err(|_| Mistake::new("port", "expected a number such as 587"))?;
    let encryption = match data.get("encryption") {
        "" | "starttls" => Encryption::Starttls,
        "tls" => Encryption::Tls,
        "none" => Encryption::None,
        _ => return Err(Mistake::new("encryption", "expected starttls, tls or none").into()),
    };
    let recipients = data.get("to").split(',').map(str::trim).filter(|address| !address.is_empty());

    Ok(MailServer {
        host: data.get("host").to_owned(),
        port,
        encryption,
        user: data.filled("user").map(str::to_owned),
        password: data.has("password").then(|| data.verbatim("password").to_owned()),
        from: data.filled("from").map(str::to_owned),
        to: recipients.map(str::to_owned).collect(),
        oauth: oauth_client(data)?,
    })
}

fn oauth_client(data: &FormData) -> Result<Option<OauthClient>, Mistake> {
    if !has_oauth(data) {
        return Ok(None);
    }
    let token_url = match data.get("tenant") {
        url if url.contains("://") => url.to_owned(),
        tenant if is_tenant(tenant) => format!("{TOKEN_URL_START}{tenant}{TOKEN_URL_END}"),
        _ => {
            let reason = "expected its ID, or a domain such as example.onmicrosoft.com; to log in with a password, empty \
                          the client ID and the client secret too";
            return Err(Mistake::new("tenant", reason));
        }
    };
    Ok(Some(OauthClient {
        token_url,
        client_id: data.get("client_id").to_owned(),
        // Providers make secrets without spaces, and copying often adds one.
        client_secret: data.get("client_secret").to_owned(),
        scope: data.filled("scope").map(str::to_owned),
    }))
}

fn has_oauth(data: &FormData) -> bool {
    ["tenant", "client_id", "client_secret"].iter().any(|key| data.has(key))
}

fn is_tenant(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_stands_for_microsofts_endpoint_and_is_shown_as_it_was_typed() {
        let typed = |tenant: &str| mail_server(&FormData(vec![("tenant".into(), tenant.into())]));
        for (tenant, url) in [
            ("example.onmicrosoft.com", "https://login.microsoftonline.com/example.onmicrosoft.com/oauth2/v2.0/token"),
            ("https://id.example/token", "https://id.example/token"),
        ] {
            let stored = json!(typed(tenant).unwrap());
            assert_eq!(stored["oauth"]["token_url"], url);
            assert_eq!(shown(&stored)["tenant"], tenant);
        }
        for tenant in ["..", "a/b", "a?b", "me@example.org"] {
            assert!(typed(tenant).is_err(), "{tenant}");
        }
        assert!(typed("").unwrap().oauth.is_none());
    }
}
