//! Explains a name that a task could not resolve.
use minicloud_core::spec::{NetworkAttachment, ZONE};
use minicloud_core::state::Service;

use super::{Account, Situation};

/// Two names are similar from this share of equal letters on.
const SIMILARITY_MIN: f64 = 0.6;

impl Situation {
    pub(super) fn account_of_name(&self, service: &Service, asked: &str) -> Account {
        let name = &service.spec.name;
        let is_shared = |theirs: &NetworkAttachment| {
            let mut own = service.spec.networks.iter();
            own.any(|own| own.network == theirs.network)
        };

        let (mut near, mut elsewhere) = (Vec::<&String>::new(), None);
        let wanted = self.without_network(service, asked);
        for other in self.state.services.values().filter(|other| !other.removing) {
            if other.spec.name == wanted {
                elsewhere = Some(other);
            }
            for attachment in other
                .spec
                .networks
                .iter()
                .filter(|theirs| is_shared(theirs))
            {
                near.extend(attachment.aliases.iter().chain([&other.spec.name]));
            }
        }

        if near.iter().any(|known| *known == wanted) {
            return Account::history(format!(
                "{name} looked up {asked} while that had no address"
            ));
        }
        if let Some(other) = elsewhere {
            let what = format!("{name} looked up {asked}, which is on none of its networks");
            let mut networks = other.spec.networks.iter();
            return Account::new(
                what,
                match networks.find_map(|theirs| self.state.networks.get(&theirs.network)) {
                    Some(network) => format!(
                        "Run 'minicloud service update --network-add {} {name}'.",
                        network.spec.name
                    ),
                    None => format!(
                        "Put both services on one network, with 'minicloud service update --network-add NETWORK {wanted}'."
                    ),
                },
            );
        }

        let similarity = |known: &str| strsim::normalized_damerau_levenshtein(known, wanted);
        let similar = near
            .into_iter()
            .filter(|known| *known != name && similarity(known) >= SIMILARITY_MIN);
        let similar = similar.max_by(|a, b| similarity(a).total_cmp(&similarity(b)));
        Account::new(
            format!("{name} looked up {asked}, which does not exist"),
            format!("Correct the name in the settings of {name}, or create what it names."),
        )
        .and(similar.map_or(String::new(), |known| {
            format!("The name {known} is similar.")
        }))
    }

    /// Returns `db` for `tasks.db.back.minicloud`.
    fn without_network<'a>(&self, service: &Service, name: &'a str) -> &'a str {
        let before = |name: &'a str, label: &str| name.strip_suffix(label)?.strip_suffix('.');
        let name = name.strip_prefix("tasks.").unwrap_or(name);
        let name = before(name, ZONE).unwrap_or(name);

        let own = service.spec.networks.iter();
        let mut networks = own.filter_map(|own| self.state.networks.get(&own.network));
        networks
            .find_map(|network| before(name, &network.spec.name))
            .unwrap_or(name)
    }
}
