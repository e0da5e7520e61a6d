/**
 * A user's program with a member: `member_program.js OPTIONS`, with the options as JSON. It answers the query `alive`, and
 * closes the member at SIGTERM.
 */
import process from "node:process";
import { Member } from "../../mod.ts";

const member = await Member.start(JSON.parse(process.argv[2]!));
member.answer("alive", () => "yes");
process.on("SIGTERM", () => member.close());
console.log("started");
await member.closed;
console.log("closed");
process.exit(0);
