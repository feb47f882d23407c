//! The public names of version 0.2 that have since moved or changed. Programs that were written
//! against 0.2 use them. Our own code does not use them.
pub use crate::model::{
    ActionValue as ActionWord, ConditionValue as ConditionWord, EndpointValue as EndpointWord,
    ModeValue as ModeWord, OrderValue as OrderWord, ProtocolValue as ProtocolWord,
    RestartValue as RestartWord, StringOrList as Texts,
};
