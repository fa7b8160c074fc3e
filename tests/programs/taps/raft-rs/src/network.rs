//! Sends each message as one datagram, whose first byte is the group.

use std::net::{Ipv4Addr, UdpSocket};
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::thread;

use protobuf::Message as _;
use raft::prelude::Message;

use crate::{Event, Result};

const PORT: u16 = 7000;

#[derive(Clone)]
pub struct Network(Arc<UdpSocket>);

impl Network {
    pub fn start(events: Sender<Event>) -> Result<Self> {
        let socket = Arc::new(UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT))?);
        let network = Self(socket.clone());
        thread::spawn(move || {
            let mut buffer = vec![0; 65536];
            loop {
                let length = socket.recv(&mut buffer).unwrap();
                let message = Box::new(Message::parse_from_bytes(&buffer[1..length]).unwrap());
                events.send(Event::Received { group: buffer[0], message }).unwrap();
            }
        });
        Ok(network)
    }

    pub fn send(&self, group: u8, messages: Vec<Message>) {
        for message in messages {
            let mut datagram = vec![group];
            datagram.extend(message.write_to_bytes().unwrap());
            let address = Ipv4Addr::new(10, 0, 0, (message.to % 10) as u8);
            // Raft tolerates a lost message.
            self.0.send_to(&datagram, (address, PORT)).ok();
        }
    }
}
