//! The answers of the DNS server. They come from the routing table.
use std::net::Ipv4Addr;

use hickory_proto::op::{Edns, Message, MessageType, Metadata, OpCode, ResponseCode};
use hickory_proto::rr::rdata::A;
use hickory_proto::rr::{DNSClass, Name, RData, Record, RecordType};
use hickory_proto::serialize::binary::{BinEncodable, BinEncoder};
use minicloud_core::id::NetworkId;
use minicloud_core::names;
use minicloud_core::spec::ZONE;
use minicloud_net::Switch;

use crate::limits::DNS_PACKET_BYTES_MAX;

#[derive(Clone)]
pub(super) struct Zone {
    switch: Switch,
}

#[derive(Clone, Copy)]
pub(super) enum Protocol {
    Udp,
    Tcp,
}

impl Zone {
    pub(super) fn new(switch: Switch) -> Zone {
        Zone { switch }
    }

    /// Returns `None` if the bytes are not a request. An answer that is too large for the protocol
    /// is truncated, and its header says so.
    pub(super) fn answer(&self, request: &[u8], protocol: Protocol) -> Option<Vec<u8>> {
        let request = Message::from_vec(request).ok()?;
        if request.metadata.message_type != MessageType::Query {
            return None;
        }
        let bytes_max = match protocol {
            Protocol::Udp => request.max_payload().min(DNS_PACKET_BYTES_MAX),
            Protocol::Tcp => u16::MAX,
        };

        let mut bytes = Vec::new();
        let mut encoder = BinEncoder::new(&mut bytes);
        encoder.set_max_size(bytes_max);
        self.response(request).emit(&mut encoder).ok()?;
        Some(bytes)
    }

    fn response(&self, request: Message) -> Message {
        let (code, records) = self.look_up(&request);

        let mut response = Message::response(request.metadata.id, request.metadata.op_code);
        response.metadata = Metadata::response_from_request(&request.metadata);
        response.metadata.response_code = code;
        response.metadata.authoritative = code != ResponseCode::Refused;
        response.queries = request.queries;
        response.answers = records;

        if request.edns.is_some() {
            let mut edns = Edns::new();
            edns.set_max_payload(DNS_PACKET_BYTES_MAX);
            response.set_edns(edns);
        }
        response
    }

    fn look_up(&self, request: &Message) -> (ResponseCode, Vec<Record>) {
        if request.metadata.op_code != OpCode::Query {
            return (ResponseCode::NotImp, Vec::new());
        }
        let [query] = &request.queries[..] else {
            return (ResponseCode::FormErr, Vec::new());
        };
        if query.query_class() != DNSClass::IN {
            return (ResponseCode::Refused, Vec::new());
        }

        match self.addresses(&query.name().to_ascii()) {
            Answer::NotOurs => (ResponseCode::Refused, Vec::new()),
            Answer::NoSuchName => (ResponseCode::NXDomain, Vec::new()),
            Answer::Addresses(addresses) => match query.query_type() {
                RecordType::A | RecordType::ANY => {
                    (ResponseCode::NoError, records(query.name(), &addresses))
                }
                _ => (ResponseCode::NoError, Vec::new()),
            },
        }
    }

    fn addresses(&self, name: &str) -> Answer {
        let name = name.trim_end_matches('.').to_ascii_lowercase();
        let labels: Vec<&str> = name.split('.').collect();
        let routes = self.switch.routes();
        let is_network = || {
            let network = name.rsplit_once('.').map(|(network, _)| network);
            let mut known = routes.networks.values();
            known.any(|known| Some(known.name.as_str()) == network)
        };

        match labels.as_slice() {
            [.., zone] if *zone != ZONE => Answer::NotOurs,
            // The zone and its networks exist, but have no addresses.
            [_] => Answer::Addresses(Vec::new()),
            _ => {
                let networks: Vec<NetworkId> = routes.networks.keys().copied().collect();
                match names::resolve(&routes, &networks, &name) {
                    Some(addresses) => Answer::Addresses(addresses),
                    None if is_network() => Answer::Addresses(Vec::new()),
                    None => Answer::NoSuchName,
                }
            }
        }
    }
}

enum Answer {
    /// The name is outside the zone of the cluster.
    NotOurs,
    NoSuchName,
    Addresses(Vec<Ipv4Addr>),
}

fn records(name: &Name, addresses: &[Ipv4Addr]) -> Vec<Record> {
    addresses
        .iter()
        .map(|address| Record::from_rdata(name.clone(), 0, RData::A(A(*address))))
        .collect()
}
