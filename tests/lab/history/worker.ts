/** A worker that runs seeds of the history's campaign. It answers each message with one message. */
import { answerTasks } from "../worker_pool.ts";
import { runHistory } from "./run.ts";

answerTasks(runHistory);
