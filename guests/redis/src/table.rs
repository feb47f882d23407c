//! The command table, sorted by name.

use crate::command::{Access, KeyPositions, Run, Spec};
use crate::commands::{
    clients, combinations, connection, counters, expiry, hashes, info, introspection, keys,
    list_elements, lists, pubsub, queues, scans, server, set, sets, strings, transactions, zadd,
    zrange, zsets,
};

const NONE: KeyPositions = KeyPositions(0, 0, 0);
const ONE: KeyPositions = KeyPositions(1, 1, 1);
const TWO: KeyPositions = KeyPositions(1, 2, 1);
const ALL_BUT_LAST: KeyPositions = KeyPositions(1, -2, 1);
const ALL: KeyPositions = KeyPositions(1, -1, 1);
const EVERY_SECOND: KeyPositions = KeyPositions(1, -1, 2);

macro_rules! table {
    ($($name:literal $arity:literal $access:ident $keys:ident $group:literal $kind:ident $run:path, $summary:literal;)*) => {
        &[$(Spec {
            name: $name,
            arity: $arity,
            access: Access::$access,
            keys: $keys,
            group: $group,
            summary: $summary,
            run: Run::$kind($run),
        }),*]
    };
}

/// All commands. As in Redis, the arity includes the name, and a negative arity is a minimum.
#[rustfmt::skip]
pub static TABLE: &[Spec] = table![
    "append" 3 Write ONE "string" Keys strings::append, "Appends a value to a string.";
    "auth" -2 Server NONE "connection" Server connection::auth, "Authenticates the connection.";
    "bgrewriteaof" 1 Server NONE "server" Server server::bgrewriteaof, "Rewrites the append-only file in the background.";
    "bgsave" -1 Server NONE "server" Server server::bgsave, "Syncs all writes to disk in the background.";
    "blmove" 6 Write TWO "list" Keys queues::blmove, "Moves an element to another list, and waits if there is none.";
    "blmpop" -5 Free NONE "list" Keys queues::blmpop, "Removes elements from the first of several lists, and waits if there are none.";
    "blpop" -3 Free ALL_BUT_LAST "list" Keys queues::blpop, "Removes the first element of a list, and waits if there is none.";
    "brpop" -3 Free ALL_BUT_LAST "list" Keys queues::brpop, "Removes the last element of a list, and waits if there is none.";
    "brpoplpush" 4 Write TWO "list" Keys queues::brpoplpush, "Moves the last element of a list to the start of another, and waits if there is none.";
    "bzmpop" -5 Free NONE "sorted-set" Keys queues::bzmpop, "Removes members from the first of several sorted sets, and waits if there are none.";
    "bzpopmax" -3 Free ALL_BUT_LAST "sorted-set" Keys queues::bzpopmax, "Removes the member with the highest score, and waits if there is none.";
    "bzpopmin" -3 Free ALL_BUT_LAST "sorted-set" Keys queues::bzpopmin, "Removes the member with the lowest score, and waits if there is none.";
    "client" -2 Server NONE "connection" Server clients::client, "Manages client connections.";
    "command" -1 Server NONE "server" Server introspection::command, "Returns information about commands.";
    "config" -2 Server NONE "server" Server server::config, "Reads and changes the configuration.";
    "dbsize" 1 Read NONE "server" Keys keys::dbsize, "Returns the number of keys in the database.";
    "decr" 2 Write ONE "string" Keys counters::decr, "Decrements a number by one.";
    "decrby" 3 Write ONE "string" Keys counters::decrby, "Decrements a number.";
    "del" -2 Free ALL "generic" Keys keys::del, "Deletes keys.";
    "discard" 1 Transaction NONE "transactions" Server transactions::discard, "Discards a transaction.";
    "echo" 2 Server NONE "connection" Server connection::echo, "Returns its argument.";
    "exec" 1 Transaction NONE "transactions" Server transactions::exec, "Runs all commands of a transaction.";
    "exists" -2 Read ALL "generic" Keys keys::exists, "Returns how many of the keys exist.";
    "expire" -3 Free ONE "generic" Keys expiry::expire, "Sets the expiration time of a key in seconds from now.";
    "expireat" -3 Free ONE "generic" Keys expiry::expireat, "Sets the expiration time of a key as a Unix time in seconds.";
    "expiretime" 2 Read ONE "generic" Keys expiry::expiretime, "Returns the expiration time of a key as a Unix time in seconds.";
    "flushall" -1 Free NONE "server" Server server::flushall, "Deletes all keys of all databases.";
    "flushdb" -1 Free NONE "server" Keys keys::flushdb, "Deletes all keys of the database.";
    "get" 2 Read ONE "string" Keys strings::get, "Returns the value of a string.";
    "getdel" 2 Free ONE "string" Keys strings::getdel, "Returns the value of a string and deletes the key.";
    "getex" -2 Free ONE "string" Keys set::getex, "Returns the value of a string and sets its expiration time.";
    "getset" 3 Write ONE "string" Keys set::getset, "Sets a string and returns its previous value.";
    "hdel" -3 Free ONE "hash" Keys hashes::hdel, "Deletes fields of a hash.";
    "hello" -1 Server NONE "connection" Server connection::hello, "Selects the protocol version.";
    "hexists" 3 Read ONE "hash" Keys hashes::hexists, "Returns whether a hash has a field.";
    "hget" 3 Read ONE "hash" Keys hashes::hget, "Returns the value of a field in a hash.";
    "hgetall" 2 Read ONE "hash" Keys hashes::hgetall, "Returns all fields and values of a hash.";
    "hincrby" 4 Write ONE "hash" Keys hashes::hincrby, "Increments a number in a hash.";
    "hincrbyfloat" 4 Write ONE "hash" Keys hashes::hincrbyfloat, "Increments a floating-point number in a hash.";
    "hkeys" 2 Read ONE "hash" Keys hashes::hkeys, "Returns all fields of a hash.";
    "hlen" 2 Read ONE "hash" Keys hashes::hlen, "Returns the number of fields in a hash.";
    "hmget" -3 Read ONE "hash" Keys hashes::hmget, "Returns the values of several fields in a hash.";
    "hmset" -4 Write ONE "hash" Keys hashes::hmset, "Sets fields of a hash.";
    "hscan" -3 Read ONE "hash" Keys scans::hscan, "Iterates over the fields of a hash.";
    "hset" -4 Write ONE "hash" Keys hashes::hset, "Sets fields of a hash.";
    "hsetnx" 4 Write ONE "hash" Keys hashes::hsetnx, "Sets a field of a hash if it does not exist.";
    "hstrlen" 3 Read ONE "hash" Keys hashes::hstrlen, "Returns the length of a value in a hash.";
    "hvals" 2 Read ONE "hash" Keys hashes::hvals, "Returns all values of a hash.";
    "incr" 2 Write ONE "string" Keys counters::incr, "Increments a number by one.";
    "incrby" 3 Write ONE "string" Keys counters::incrby, "Increments a number.";
    "incrbyfloat" 3 Write ONE "string" Keys counters::incrbyfloat, "Increments a floating-point number.";
    "info" -1 Server NONE "server" Server info::info, "Returns information about the server.";
    "keys" 2 Read NONE "generic" Keys keys::keys, "Returns all keys that match a pattern.";
    "lastsave" 1 Server NONE "server" Server server::lastsave, "Returns the Unix time of the last sync to disk.";
    "lindex" 3 Read ONE "list" Keys list_elements::lindex, "Returns an element of a list.";
    "linsert" 5 Write ONE "list" Keys list_elements::linsert, "Inserts an element next to another.";
    "llen" 2 Read ONE "list" Keys lists::llen, "Returns the length of a list.";
    "lmove" 5 Write TWO "list" Keys lists::lmove, "Moves an element to another list.";
    "lmpop" -4 Free NONE "list" Keys queues::lmpop, "Removes elements from the first of several lists.";
    "lpop" -2 Free ONE "list" Keys lists::lpop, "Removes and returns the first elements of a list.";
    "lpos" -3 Read ONE "list" Keys list_elements::lpos, "Returns the positions of an element in a list.";
    "lpush" -3 Write ONE "list" Keys lists::lpush, "Inserts elements at the start of a list.";
    "lpushx" -3 Write ONE "list" Keys lists::lpushx, "Inserts elements at the start of a list if it exists.";
    "lrange" 4 Read ONE "list" Keys lists::lrange, "Returns a range of a list.";
    "lrem" 4 Free ONE "list" Keys list_elements::lrem, "Removes equal elements from a list.";
    "lset" 4 Write ONE "list" Keys list_elements::lset, "Sets an element of a list.";
    "ltrim" 4 Free ONE "list" Keys list_elements::ltrim, "Removes the elements outside a range.";
    "mget" -2 Read ALL "string" Keys strings::mget, "Returns the values of several strings.";
    "mset" -3 Write EVERY_SECOND "string" Keys strings::mset, "Sets several strings.";
    "msetnx" -3 Write EVERY_SECOND "string" Keys strings::msetnx, "Sets several strings if none of the keys exists.";
    "multi" 1 Transaction NONE "transactions" Server transactions::multi, "Starts a transaction.";
    "persist" 2 Free ONE "generic" Keys expiry::persist, "Removes the expiration time of a key.";
    "pexpire" -3 Free ONE "generic" Keys expiry::pexpire, "Sets the expiration time of a key in milliseconds from now.";
    "pexpireat" -3 Free ONE "generic" Keys expiry::pexpireat, "Sets the expiration time of a key as a Unix time in milliseconds.";
    "pexpiretime" 2 Read ONE "generic" Keys expiry::pexpiretime, "Returns the expiration time of a key as a Unix time in milliseconds.";
    "ping" -1 Server NONE "connection" Server connection::ping, "Returns PONG or the message.";
    "psetex" 4 Write ONE "string" Keys set::psetex, "Sets a string that expires after a number of milliseconds.";
    "psubscribe" -2 Subscription NONE "pubsub" Server pubsub::psubscribe, "Subscribes to all channels that match a pattern.";
    "pttl" 2 Read ONE "generic" Keys expiry::pttl, "Returns the remaining time of a key in milliseconds.";
    "publish" 3 Server NONE "pubsub" Server pubsub::publish, "Sends a message to a channel.";
    "pubsub" -2 Server NONE "pubsub" Server pubsub::pubsub, "Returns information about channels and subscriptions.";
    "punsubscribe" -1 Subscription NONE "pubsub" Server pubsub::punsubscribe, "Cancels subscriptions to patterns.";
    "quit" -1 Transaction NONE "connection" Server connection::quit, "Closes the connection.";
    "rename" 3 Write TWO "generic" Keys keys::rename, "Renames a key.";
    "renamenx" 3 Write TWO "generic" Keys keys::renamenx, "Renames a key if the new name does not exist.";
    "reset" 1 Transaction NONE "connection" Server connection::reset, "Resets the connection to its initial state.";
    "rpop" -2 Free ONE "list" Keys lists::rpop, "Removes and returns the last elements of a list.";
    "rpoplpush" 3 Write TWO "list" Keys lists::rpoplpush, "Moves the last element of a list to the start of another.";
    "rpush" -3 Write ONE "list" Keys lists::rpush, "Appends elements to a list.";
    "rpushx" -3 Write ONE "list" Keys lists::rpushx, "Appends elements to a list if it exists.";
    "sadd" -3 Write ONE "set" Keys sets::sadd, "Adds members to a set.";
    "save" 1 Server NONE "server" Server server::save, "Syncs all writes to disk.";
    "scan" -2 Read NONE "generic" Keys scans::scan, "Iterates over the keys of the database.";
    "scard" 2 Read ONE "set" Keys sets::scard, "Returns the number of members in a set.";
    "sdiff" -2 Read ALL "set" Keys combinations::sdiff, "Returns the difference of sets.";
    "sdiffstore" -3 Write ALL "set" Keys combinations::sdiffstore, "Stores the difference of sets.";
    "select" 2 Server NONE "connection" Server connection::select, "Selects the database.";
    "set" -3 Write ONE "string" Keys set::set, "Sets a string.";
    "setex" 4 Write ONE "string" Keys set::setex, "Sets a string that expires after a number of seconds.";
    "setnx" 3 Write ONE "string" Keys set::setnx, "Sets a string if the key does not exist.";
    "sinter" -2 Read ALL "set" Keys combinations::sinter, "Returns the intersection of sets.";
    "sintercard" -3 Read NONE "set" Keys combinations::sintercard, "Returns the size of the intersection of sets.";
    "sinterstore" -3 Write ALL "set" Keys combinations::sinterstore, "Stores the intersection of sets.";
    "sismember" 3 Read ONE "set" Keys sets::sismember, "Returns whether a set has a member.";
    "smembers" 2 Read ONE "set" Keys sets::smembers, "Returns all members of a set.";
    "smismember" -3 Read ONE "set" Keys sets::smismember, "Returns whether a set has each of several members.";
    "smove" 4 Write TWO "set" Keys sets::smove, "Moves a member to another set.";
    "spop" -2 Free ONE "set" Keys sets::spop, "Removes and returns members of a set.";
    "srem" -3 Free ONE "set" Keys sets::srem, "Removes members from a set.";
    "sscan" -3 Read ONE "set" Keys scans::sscan, "Iterates over the members of a set.";
    "strlen" 2 Read ONE "string" Keys strings::strlen, "Returns the length of a string.";
    "subscribe" -2 Subscription NONE "pubsub" Server pubsub::subscribe, "Subscribes to channels.";
    "sunion" -2 Read ALL "set" Keys combinations::sunion, "Returns the union of sets.";
    "sunionstore" -3 Write ALL "set" Keys combinations::sunionstore, "Stores the union of sets.";
    "time" 1 Server NONE "server" Server server::time, "Returns the time of the server.";
    "touch" -2 Read ALL "generic" Keys keys::exists, "Marks keys as used and returns how many exist.";
    "ttl" 2 Read ONE "generic" Keys expiry::ttl, "Returns the remaining time of a key in seconds.";
    "type" 2 Read ONE "generic" Keys keys::type_of, "Returns the type of the value of a key.";
    "unlink" -2 Free ALL "generic" Keys keys::del, "Deletes keys.";
    "unsubscribe" -1 Subscription NONE "pubsub" Server pubsub::unsubscribe, "Cancels subscriptions to channels.";
    "unwatch" 1 Server NONE "transactions" Server transactions::unwatch, "Stops watching all keys.";
    "watch" -2 Transaction ALL "transactions" Server transactions::watch, "Aborts the next transaction if one of the keys changes.";
    "zadd" -4 Write ONE "sorted-set" Keys zadd::zadd, "Adds members to a sorted set or updates their scores.";
    "zcard" 2 Read ONE "sorted-set" Keys zsets::zcard, "Returns the number of members in a sorted set.";
    "zcount" 4 Read ONE "sorted-set" Keys zrange::zcount, "Counts the members in a range of scores.";
    "zdiff" -3 Read NONE "sorted-set" Keys combinations::zdiff, "Returns the difference of sorted sets.";
    "zdiffstore" -4 Write ONE "sorted-set" Keys combinations::zdiffstore, "Stores the difference of sorted sets.";
    "zincrby" 4 Write ONE "sorted-set" Keys zadd::zincrby, "Increments the score of a member in a sorted set.";
    "zinter" -3 Read NONE "sorted-set" Keys combinations::zinter, "Returns the intersection of sorted sets.";
    "zintercard" -3 Read NONE "sorted-set" Keys combinations::zintercard, "Returns the size of the intersection of sorted sets.";
    "zinterstore" -4 Write ONE "sorted-set" Keys combinations::zinterstore, "Stores the intersection of sorted sets.";
    "zlexcount" 4 Read ONE "sorted-set" Keys zrange::zlexcount, "Counts the members in a range of names.";
    "zmpop" -4 Free NONE "sorted-set" Keys queues::zmpop, "Removes members from the first of several sorted sets.";
    "zmscore" -3 Read ONE "sorted-set" Keys zsets::zmscore, "Returns the scores of several members.";
    "zpopmax" -2 Free ONE "sorted-set" Keys zsets::zpopmax, "Removes and returns the members with the highest scores.";
    "zpopmin" -2 Free ONE "sorted-set" Keys zsets::zpopmin, "Removes and returns the members with the lowest scores.";
    "zrange" -4 Read ONE "sorted-set" Keys zrange::zrange, "Returns a range of a sorted set.";
    "zrangebylex" -4 Read ONE "sorted-set" Keys zrange::zrangebylex, "Returns the members in a range of names.";
    "zrangebyscore" -4 Read ONE "sorted-set" Keys zrange::zrangebyscore, "Returns the members in a range of scores.";
    "zrangestore" -5 Write TWO "sorted-set" Keys zrange::zrangestore, "Stores a range of a sorted set.";
    "zrank" -3 Read ONE "sorted-set" Keys zsets::zrank, "Returns the rank of a member.";
    "zrem" -3 Free ONE "sorted-set" Keys zsets::zrem, "Removes members from a sorted set.";
    "zremrangebylex" 4 Free ONE "sorted-set" Keys zrange::zremrangebylex, "Removes the members in a range of names.";
    "zremrangebyrank" 4 Free ONE "sorted-set" Keys zrange::zremrangebyrank, "Removes the members in a range of ranks.";
    "zremrangebyscore" 4 Free ONE "sorted-set" Keys zrange::zremrangebyscore, "Removes the members in a range of scores.";
    "zrevrange" -4 Read ONE "sorted-set" Keys zrange::zrevrange, "Returns the members in a range of ranks, in descending order.";
    "zrevrangebylex" -4 Read ONE "sorted-set" Keys zrange::zrevrangebylex, "Returns the members in a range of names, in descending order.";
    "zrevrangebyscore" -4 Read ONE "sorted-set" Keys zrange::zrevrangebyscore, "Returns the members in a range of scores, in descending order.";
    "zrevrank" -3 Read ONE "sorted-set" Keys zsets::zrevrank, "Returns the rank of a member, in descending order.";
    "zscan" -3 Read ONE "sorted-set" Keys scans::zscan, "Iterates over the members of a sorted set.";
    "zscore" 3 Read ONE "sorted-set" Keys zsets::zscore, "Returns the score of a member in a sorted set.";
    "zunion" -3 Read NONE "sorted-set" Keys combinations::zunion, "Returns the union of sorted sets.";
    "zunionstore" -4 Write ONE "sorted-set" Keys combinations::zunionstore, "Stores the union of sorted sets.";
];
