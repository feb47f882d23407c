//! The name server of the nodes. It records all queries, and can change an answer.
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use hickory_proto::op::{Message, Metadata, ResponseCode};
use hickory_proto::rr::{RData, Record, RecordType};
use tokio::net::UdpSocket;

use super::world::{PUBLIC, PUBLIC_V6};

/// Most names have the address [`PUBLIC`]. These first labels are special:
///
/// - `v6` has only an IPv6 address
/// - `missing` does not exist
/// - `silent` gets no answer
#[derive(Clone, Default)]
pub(super) struct Dns(Arc<Mutex<Zone>>);

#[derive(Default)]
struct Zone {
    queries: Vec<(String, RecordType)>,
    later_addresses: HashMap<String, IpAddr>,
}

impl Dns {
    pub(super) async fn serve(self, socket: std::net::UdpSocket) {
        socket.set_nonblocking(true).unwrap();
        let socket = UdpSocket::from_std(socket).unwrap();

        let mut buffer = [0; 1500];
        while let Ok((bytes, peer)) = socket.recv_from(&mut buffer).await {
            let request = Message::from_vec(&buffer[..bytes]).unwrap();
            let response = self.0.lock().unwrap().answer(request);
            if let Some(response) = response {
                let _ = socket.send_to(&response.to_vec().unwrap(), peer).await;
            }
        }
    }

    pub(super) fn change_at_second_look_up(&self, name: &str, address: &str) {
        let mut zone = self.0.lock().unwrap();
        zone.later_addresses
            .insert(name.to_owned(), address.parse().unwrap());
    }

    /// Counts the queries for names that contain this text.
    pub(super) fn queries(&self, text: &str) -> usize {
        let zone = self.0.lock().unwrap();
        zone.queries
            .iter()
            .filter(|(name, _)| name.contains(text))
            .count()
    }
}

impl Zone {
    fn answer(&mut self, request: Message) -> Option<Message> {
        let query = &request.queries[0];
        let name = query.name().to_ascii().trim_end_matches('.').to_owned();
        let key = (name.clone(), query.query_type());
        let later_address = self
            .later_addresses
            .get(&name)
            .filter(|_| self.queries.contains(&key));
        self.queries.push(key);

        let mut response = Message::response(request.metadata.id, request.metadata.op_code);
        response.metadata = Metadata::response_from_request(&request.metadata);
        response.metadata.recursion_available = true;
        response.queries = request.queries.clone();

        let address: IpAddr = match name.split('.').next()? {
            "silent" => return None,
            "missing" => {
                response.metadata.response_code = ResponseCode::NXDomain;
                return Some(response);
            }
            "v6" => PUBLIC_V6.parse().unwrap(),
            _ => later_address.copied().unwrap_or(PUBLIC.parse().unwrap()),
        };

        let data = RData::from(address);
        if data.record_type() == query.query_type() {
            response
                .answers
                .push(Record::from_rdata(query.name().clone(), 0, data));
        }
        Some(response)
    }
}
