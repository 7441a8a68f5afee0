/** Metadata of the streams between managers: the Raft ids of both ends, in decimal. */
export const FROM_KEY = 'swarm-raft-from';
export const TO_KEY = 'swarm-raft-to';
/** The sender's address. Only a hint: its identity comes from its certificate. */
export const SENDER_ADDR_KEY = 'swarm-raft-addr';
/** Trailer of the membership service: the leader's address, when another manager was asked. */
export const LEADER_KEY = 'swarm-leader';
/** The details of the NOT_FOUND status that tells a manager that it was removed. */
export const MEMBER_REMOVED = 'member was removed';
