/** Works out which secrets each host uses, for `serf deployed`. */
import type { HostSecret } from "../../report/secrets.ts";
import { DROPPED, type Send } from "../model/sends.ts";
import { hasMissedRollback, keyIn, type Recipient, type Secrets } from "../secrets/choice.ts";
import type { Inquiry } from "../secrets/inquiry.ts";
import { selectorText } from "../secrets/selector.ts";

export async function secretsOn(members: readonly string[], inquiry: Inquiry): Promise<HostSecret[]> {
  const answers = new Map(inquiry.answers);
  const secrets = await inquiry.secrets();
  return members.flatMap((member): HostSecret[] => {
    const answer = answers.get(member);
    if (!answer?.state) return secrets.files().map((file) => ({ member, file, state: "unknown" }));
    return answer.host && secrets.hosts.has(member) ? usesOn(secrets, secrets.hosts.get(member)!) : [];
  });
}

function usesOn(secrets: Secrets, host: Recipient): HostSecret[] {
  const choice = secrets.choose(host);
  const last = host.runs.at(-1);
  const tried = secrets.sentTo(host).filter(({ id, isOk, undone }) =>
    !isOk && undone.length === 0 && last?.isOk === false && last.secrets.some(({ send }) => send === id)
  );
  return secrets.files().flatMap((file) => {
    const use = (state: HostSecret["state"], send?: Send): HostSecret => ({
      member: host.name,
      file,
      state,
      send: send && { ...send, to: selectorText(send.to), isDropped: send.key === DROPPED },
    });
    const send = secrets.sendOf(host, file);
    const newer = tried.find((each) => each.file === file && each.stamp > (send?.stamp ?? -1));
    if (newer !== undefined) return use("trying", newer);
    if (choice.awaited.includes(file)) return use("waiting", send);
    if (last && keyIn(last, file) !== keyIn(choice, file)) {
      return { ...use("missed", send), isRolledBack: hasMissedRollback(secrets, host, file) };
    }
    return last && send && send.key !== DROPPED ? use("current", send) : [];
  });
}
