/** Copies a file with scp from host 0 to the others. */
import type { TransferHosts } from "../../../tests/lab/transfer/transfer_hosts.ts";
import { eventually, PATIENCE_MS } from "../../../tests/lab/agents.ts";
import { SSHD } from "../rollout_speed/ansible.ts";

export async function startSshServers(hosts: TransferHosts): Promise<void> {
  await hosts.run(
    0,
    `mkdir -p /run/sshd; for key in host_key user_key; do ssh-keygen -q -t ed25519 -N '' -f $key; done
    echo "* $(cat host_key.pub)" > known_hosts`,
  );
  for (let host = 1; host < hosts.size; host++) {
    hosts.startServer(
      host,
      `${SSHD} -D -f /dev/null -o "HostKey $PWD/host_key" -o "AuthorizedKeysFile $PWD/user_key.pub" -o 'StrictModes no' \\
        -o "SetEnv HOME=$PWD" -o 'Subsystem sftp internal-sftp' -o 'AuthenticationMethods publickey' -o 'PidFile none'`,
    );
    await eventually(
      "sshd listens",
      PATIENCE_MS,
      async () => await hosts.run(host, "ss -Hlt sport = 22") !== "",
    );
  }
}

/** Copies the file to one host at a time, under the name `copied`. */
export async function copyWithScp(hosts: TransferHosts, file: string, targets: number): Promise<void> {
  const options = "-q -F none -i user_key -o UserKnownHostsFile=known_hosts";
  for (let host = 1; host <= targets; host++) {
    await hosts.run(0, `scp ${options} ${file} ${hosts.addressOf(host)}:$PWD/copied`);
  }
}
