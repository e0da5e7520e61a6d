/** A worker that runs seeds of the doctor's campaign. It answers each message with one message. */
import { answerTasks } from "../worker_pool.ts";
import { runDoctor } from "./run.ts";

answerTasks(runDoctor);
