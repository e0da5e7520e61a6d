/** Sets up hosts for Ansible. Each is a loopback address of a single sshd, which dies with the script's namespaces. */
import { equal } from "node:assert/strict";
import { runCommand } from "../../../tests/lab/agents.ts";

export const ANSIBLE_PLAYBOOK = "/usr/bin/ansible-playbook";
export const SSHD = "/usr/sbin/sshd";

const PLAYBOOK = `
- hosts: all
  gather_facts: false
  serial: "{{ batch }}"
  tasks:
    - { name: handler, command: "true" }
    - { name: check, command: "true" }
`;

async function run(directory: string, program: string, ...args: string[]): Promise<string> {
  const env = { PATH: "/usr/bin:/bin", HOME: directory, LC_ALL: "C.UTF-8" };
  const { code, stdout, stderr } = await runCommand(program, args, { cwd: directory, env });
  equal(code, 0, `${program}: ${stdout}${stderr}`);
  return stdout;
}

async function startSshd(directory: string, hosts: readonly string[]): Promise<void> {
  for (const name of ["host_key", "user_key"]) {
    await run(directory, "/usr/bin/ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", name);
  }
  await Deno.writeTextFile(
    `${directory}/known_hosts`,
    `* ${await Deno.readTextFile(`${directory}/host_key.pub`)}`,
  );
  const options = [
    ...hosts.map((host) => `ListenAddress ${host}`),
    `HostKey ${directory}/host_key`,
    `AuthorizedKeysFile ${directory}/user_key.pub`,
    "AuthenticationMethods publickey",
    // Needed because the directory's parent is world-writable.
    "StrictModes no",
    // Keep the shell from spending time on the startup files in the real home directory.
    `SetEnv HOME=${directory}`,
  ];
  await Deno.mkdir("/run/sshd", { recursive: true });
  await run(directory, SSHD, "-f", "/dev/null", ...options.flatMap((option) => ["-o", option]));
}

/** @returns a function that runs the playbook on all hosts, `batch` hosts at a time. */
export async function prepareAnsible(
  directory: string,
  hosts: readonly string[],
): Promise<(batch: number) => Promise<void>> {
  const config = `[defaults]
forks = ${hosts.length}
interpreter_python = /usr/bin/python3
private_key_file = ${directory}/user_key
remote_tmp = ${directory}/remote
[ssh_connection]
pipelining = true
ssh_args = -F none -o ControlMaster=auto -o ControlPersist=10m -o UserKnownHostsFile=${directory}/known_hosts
`;
  await Deno.writeTextFile(`${directory}/ansible.cfg`, config);
  await Deno.writeTextFile(`${directory}/playbook.yml`, PLAYBOOK);
  await startSshd(directory, hosts);
  return async (batch) => {
    const output = await run(
      directory,
      ANSIBLE_PLAYBOOK,
      "-i",
      hosts.join(),
      "-e",
      `batch=${batch}`,
      "playbook.yml",
    );
    equal(output.match(/ ok=2 /g)?.length, hosts.length, output);
  };
}
