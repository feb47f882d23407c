//! The requests that wait for one task. The clients take turns, and the requests of each client
//! keep their order. A client with many requests therefore does not delay the others much.
use std::collections::VecDeque;
use std::net::IpAddr;

/// Identifies a request in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ticket {
    client: IpAddr,
    number: u64,
}

pub(super) struct Queue<T> {
    /// The clients in the order of their turns. Each one has at least one request.
    clients: VecDeque<Client<T>>,
    length: usize,
    length_max: usize,
    next_number: u64,
}

struct Client<T> {
    address: IpAddr,
    /// Sorted by the numbers of their tickets.
    requests: VecDeque<(u64, T)>,
}

impl<T> Queue<T> {
    pub(super) fn new(length_max: usize) -> Queue<T> {
        Queue {
            clients: VecDeque::new(),
            length: 0,
            length_max,
            next_number: 0,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.length
    }

    /// Adds a request. If the queue is full, the client with the most requests loses its newest
    /// one. Returns `None` if that is this request.
    pub(super) fn push(&mut self, client: IpAddr, request: T) -> Option<Ticket> {
        if self.length >= self.length_max {
            self.make_room_for(client)?;
        }

        let position = self.position(client).unwrap_or_else(|| {
            self.clients.push_back(Client {
                address: client,
                requests: VecDeque::new(),
            });
            self.clients.len() - 1
        });

        let number = self.next_number;
        self.next_number += 1;
        self.clients[position].requests.push_back((number, request));
        self.length += 1;
        Some(Ticket { client, number })
    }

    /// Removes the oldest request of the client whose turn it is.
    pub(super) fn pop(&mut self) -> Option<T> {
        let mut client = self.clients.pop_front()?;
        let (_, request) = client.requests.pop_front()?;
        self.length -= 1;

        if !client.requests.is_empty() {
            self.clients.push_back(client);
        }
        Some(request)
    }

    /// Removes a request, unless it has left the queue already.
    pub(super) fn remove(&mut self, ticket: Ticket) {
        let Some(position) = self.position(ticket.client) else {
            return;
        };
        let requests = &mut self.clients[position].requests;
        let Ok(index) = requests.binary_search_by_key(&ticket.number, |(number, _)| *number) else {
            return;
        };

        requests.remove(index);
        self.length -= 1;
        if requests.is_empty() {
            self.clients.remove(position);
        }
    }

    /// Drops a request of another client, if that client keeps at least as many as `client` gets.
    fn make_room_for(&mut self, client: IpAddr) -> Option<()> {
        let position = self.position(client);
        let own = position.map_or(0, |position| self.clients[position].requests.len());

        let clients = self.clients.iter_mut();
        let largest = clients.max_by_key(|other| other.requests.len())?;
        if largest.requests.len() <= own + 1 {
            return None;
        }

        largest.requests.pop_back();
        self.length -= 1;
        Some(())
    }

    fn position(&self, address: IpAddr) -> Option<usize> {
        let mut clients = self.clients.iter();
        clients.position(|client| client.address == address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Pushes the requests, then pops all. The letter of a request names its client.
    fn order(length_max: usize, requests: &str) -> String {
        let mut queue = Queue::new(length_max);
        for request in requests.split(' ') {
            queue.push([10, 0, 0, request.as_bytes()[0]].into(), request);
        }

        let popped: Vec<_> = std::iter::from_fn(|| queue.pop()).collect();
        assert_eq!(queue.len(), 0);
        popped.join(" ")
    }

    #[test]
    fn clients_take_turns() {
        assert_eq!(order(9, "a1 a2 a3 b1 c1 b2"), "a1 b1 c1 a2 b2 a3");
    }

    #[test]
    fn in_a_full_queue_the_client_with_the_most_requests_loses_one() {
        assert_eq!(order(4, "a1 a2 a3 a4 a5 b1 b2 b3"), "a1 b1 a2 b2");
    }

    #[test]
    fn no_client_loses_its_only_request() {
        assert_eq!(order(2, "a1 b1 c1"), "a1 b1");
    }
}
