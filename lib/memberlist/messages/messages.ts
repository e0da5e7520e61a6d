/**
 * Memberlist's wire messages. Each is a type byte followed by a MessagePack map with keys in ascending order.
 *
 * ```
 * 00 ping          {Ask?, At?, Hold?, Node, Pad?, SeqNo u32, SourceAddr?, SourceNode?, SourcePort u16?}
 * 01 indirectPing  {Nack, Node, Port u16, SeqNo u32, SourceAddr?, SourceNode?, SourcePort?, Target}
 * 02 ackResp       {Answer?, Hold?, Payload bytes|nil, SeqNo u32}
 * 03 suspect       {From, Incarnation u32, Node}
 * 04 alive         {Addr, Incarnation u32, Meta, Node, Port u16, Vsn 6 bytes}
 * 05 dead          {From, Incarnation u32, Node, Refused?}
 * 09 compress      {Algo u8, Buf}
 * 0b nackResp      {SeqNo u32}
 * 0d err           {Error}
 * ```
 * Fields marked `?` are omitted when empty. The exception is `Answer`, where an empty value is meaningful (see `Ack`).
 *
 * Each `encodeX` function appends the type byte and body to a writer. Each `decodeX` function reads the body from
 * `bytes[start, end)`, which excludes the type byte, and either returns the message or fills in a reusable object. Byte
 * fields are views into `bytes`. Missing and nil fields decode as 0, "", false, an empty array or null. Unknown keys
 * and trailing bytes are ignored. See protocol.md A.1 to A.3.
 *
 * `Ask`, `Answer`, `At`, `Hold`, `Pad` and `Refused` are protocol extensions (protocol.md C.15). The functions in
 * push_pull_messages.ts follow different conventions.
 */
export * from "./message_type.ts";
export * from "./probe_messages.ts";
export * from "./state_messages.ts";
export * from "./envelope_messages.ts";
export * from "./push_pull_messages.ts";
