//! The part "Channels" of the Settings page: adds, tests and removes the notification services of the usual recipients.

use axum::http::Method;
use maud::{Markup, html};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::alert::Destination;
use symphony_notify::encoded;
use symphony_routes::previews::SampleRequest;

use crate::{
    api::channels::{ChannelRequest, ChannelUses, ChannelView},
    ui::{
        forms::{
            form::{self, Control, FormData, Input},
            operator::Operator,
        },
        widgets::value,
    },
};

const PATH: &str = "/v1/channels";

pub(crate) const INPUTS: [Input; 5] = [
    Input::new("url", "URL of a new channel", Control::Secret, "Such as `ntfy://TOPIC`. It is not shown again."),
    Input::new("channel", "Its name", Control::Text, "Empty for that of its service."),
    Input::new("alerts", "Send it the alerts that name no recipient", Control::Checkbox, ""),
    Input::new(
        "problems",
        "Tell it of faults, and of sites, products and lists that cannot be read",
        Control::Checkbox,
        "",
    ),
    Input::new("instead_of_mail", "Send no mails about these", Control::Checkbox, ""),
];

const URL_EXAMPLES: [(&str, &str); 9] = [
    ("ntfy", "`ntfy://TOPIC`, or `ntfys://USER:PASSWORD@HOST/TOPIC`"),
    ("Telegram", "`tgram://BOT_TOKEN/CHAT_ID`"),
    ("Discord", "the URL of a webhook, as Discord shows it"),
    ("Slack", "the URL of an incoming webhook, or `slack://BOT_TOKEN/CHANNEL`"),
    ("Microsoft Teams", "the URL of a workflow, as Teams shows it"),
    ("Gotify", "`gotifys://HOST/TOKEN`"),
    ("Pushover", "`pover://USER_KEY@APP_TOKEN`"),
    ("Matrix", "`matrixs://TOKEN@HOST/#ROOM`"),
    ("Others, through an Apprise server", "`apprises://HOST/KEY`"),
];

/// Returns whether a form is this one.
pub(crate) fn is_own(data: &FormData) -> bool {
    data.get("action") == "add_channel" || data.has("test_channel") || data.has("remove_channel")
}

/// Carries out the form, and returns the notice of the success.
pub(crate) async fn execute(operator: &Operator, data: &FormData) -> Result<Markup, Problem> {
    let path = |name: &str| format!("{PATH}/{}", encoded(name));
    let test = async |name: &str| {
        let outcome = operator.send_sample(SampleRequest { rule: None, channel: Some(name.to_owned()) }).await?;
        Ok(form::success(&format!("A test was {outcome}.")))
    };
    if data.has("test_channel") {
        return test(data.verbatim("test_channel")).await;
    } else if data.has("remove_channel") {
        operator.request::<()>(Method::DELETE, &path(data.verbatim("remove_channel"))).await?;
        return Ok(form::success("The channel is removed."));
    }
    let destinations = Destination::parse(data.get("url")).map_err(|reason| Mistake::new("url", reason))?;
    let service = destinations.first().map_or("", |it| it.service.name());
    let known = read(operator).await?;
    let mut names = [service.to_owned()].into_iter().chain((2..).map(|number| format!("{service} {number}")));
    let free = names.find(|name| known.iter().all(|channel| channel.name != *name)).unwrap_or_default();
    let name = data.filled("channel").unwrap_or(&free);

    let uses = ChannelUses {
        alerts: data.has("alerts"),
        problems: data.has("problems"),
        instead_of_mail: data.has("instead_of_mail"),
    };
    let request = ChannelRequest { url: Some(data.get("url").to_owned()), uses };
    operator.send::<()>(Method::PUT, &path(name), &request).await?;
    test(name).await.map_err(form::saved_but_not_sent)
}

pub(crate) async fn read(operator: &Operator) -> Result<Vec<ChannelView>, Problem> {
    operator.request(Method::GET, PATH).await
}

/// Returns the content of the form.
pub(crate) fn form(channels: &[ChannelView], mut data: FormData) -> Markup {
    data.set("url", "");
    html! {
        p { "A channel brings alerts to your phone or your chat." }
        (form::inputs(&INPUTS, &data))
        details {
            summary { "URLs of each service" }
            ul { @for (service, example) in URL_EXAMPLES { li { b { (service) ": " } (value::prose(example)) } } }
        }
        div.toolbar { button name="action" value="add_channel" { "Add it and send a test" } }
        ul.entries {
            @for ChannelView { name, service, uses } in channels {
                li {
                    div { b { (name) } p.muted { (service) " gets " (words(*uses)) "." } }
                    button.small name="test_channel" value=(name) aria-label={ "Test " (name) } { "Test" }
                    button.small name="remove_channel" value=(name) aria-label={ "Remove " (name) } { "Remove" }
                }
            }
        }
    }
}

fn words(ChannelUses { alerts, problems, instead_of_mail }: ChannelUses) -> String {
    let what = match (alerts, problems) {
        (true, true) => "alerts and problems",
        (true, false) => "alerts",
        (false, true) => "problems",
        (false, false) => return "nothing".to_owned(),
    };
    if instead_of_mail { format!("{what}, instead of mails") } else { what.to_owned() }
}
