/** Debian's Django in production mode, and `serf app run`. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import {
  deploy,
  failure,
  installing,
  pack,
  ROLLOUT,
  ROOT,
  startStrictAgent,
  testHost,
  WEB,
} from "./app_hosts.ts";

const RUN = "serf app run shop";
const SETTINGS = `import os
SECRET_KEY = os.environ["SECRET_KEY"]
DEBUG = False
ALLOWED_HOSTS = ["shop.example.com"]
SECURE_SSL_REDIRECT = True
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"]
MIDDLEWARE = ["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["DATA_DIR"] + "/db"}}
ROOT_URLCONF = "urls"
`;
const URLS = `from django.contrib.auth.models import User
from django.http import HttpResponse
from django.urls import path
urlpatterns = [path("health", lambda _: HttpResponse(",".join(user.username for user in User.objects.all())))]
`;
const DJANGO = {
  "settings.py": SETTINGS,
  "urls.py": URLS,
  "manage.py": "from django.core.management import execute_from_command_line\nexecute_from_command_line()",
  Procfile: `build: python3 -m venv --without-pip --system-site-packages .venv
release: python3 -m django migrate
web: python3 -m gunicorn -b :$PORT 'django.core.wsgi:get_wsgi_application()'`,
};

testHost(
  "Django passes its health check in production mode, and serf app run runs commands as the application",
  installing("python3-django gunicorn cron"),
  django,
  manual,
  surroundings,
  exitCodes,
  terminals,
  signals,
  deploymentsMeanwhile,
);

async function django(host: BootedDebian): Promise<void> {
  await startStrictAgent(host, "serf init -access=group");
  match(await failure(host, `${RUN} true`), /^This host has no application named shop/);
  await host.run("serf app add shop web=8080/health");
  equal(await failure(host, `${RUN} true`), "shop is not deployed on this host yet\n");
  await pack(host, DJANGO);
  await host.run("printf '%s\\n' SECRET_KEY=s3cret DJANGO_SETTINGS_MODULE=settings >/root/.env");
  const rollout = `${ROLLOUT} -file=.env`;
  match(
    await failure(host, `${rollout} -check-timeout=20s shop v1`),
    /FAILED .*HTTP status 400\. .* -host=DOMAIN/,
  );
  await host.run("serf app add -host=shop.example.com shop web=8080/health");
  match(await host.run(`${rollout} shop v1`), /ok .* installed v1$/m);
  ok(
    !/secret/i.test(
      await host.run("serf validate /etc/serf; journalctl -u serf --grep=app-shop.json || true"),
    ),
  );

  await host.run(
    `${RUN} python3 -m django createsuperuser --noinput --username=ada --email=a@example.com -v 0`,
  );
  const headers = "--header 'Host: shop.example.com' --header 'X-Forwarded-Proto: https'";
  equal(await host.run(`busybox wget -qO- ${headers} http://127.0.0.1:8080/health`), "ada");
}

async function manual(host: BootedDebian): Promise<void> {
  const { text } = codeBlocks(await readDocument("docs/apps.md")).find(({ chapter }) =>
    chapter === "Commands"
  );
  const runs = "systemctl show -P InvocationID shop-web";
  const before = await host.run(runs);
  const output = await host.run(
    `sh -ec ${quoted(text.replace("0 3 ", "* * "))} && serf app restart shop`,
  );
  match(output, /\[X\] 0001_initial[^]*ok .* installed v1$/m);
  ok(await host.run(runs) !== before && !output.includes("Running release"));
  await host.run(
    `sed -i "s|clearsessions|& \\&\\& touch /root/cleared|" /etc/cron.d/shop; systemctl restart cron`,
  );
  // cron looks at the start of each minute.
  await host.run("until [ -e /root/cleared ]; do sleep 1; done; rm /etc/cron.d/shop");
}

async function surroundings(host: BootedDebian): Promise<void> {
  const facts =
    'id -un; pwd; echo "$SECRET_KEY $HOME ${PORT-} ${OF_ROOT-}"; umask; grep NoNewPrivs /proc/self/status';
  equal(
    await host.run(`env -i OF_ROOT=1 PATH=/usr/bin:/bin ${RUN} sh -c ${quoted(facts)} </dev/null`),
    `app-shop\n${ROOT}/versions/1/app\ns3cret ${ROOT}/home  \n0027\nNoNewPrivs:\t1\n`,
  );
  const words = ["$HOME", "${HOME}", "$$", "%u", ";", "", "a b", "-v", "--help", "-n", "--", "\\n"];
  equal(
    await host.run(`${RUN} printf '[%s]' ${words.map(quoted).join(" ")}`),
    words.map((each) => `[${each}]`).join(""),
  );
  equal(
    await host.run(`echo 'echo $0 $SECRET_KEY; echo no >&2' | ${RUN} 2>/dev/null`),
    "/usr/bin/bash s3cret\n",
  );
  equal(await host.run(`${RUN} yes | head -n 1`), "y\n");
  equal(await host.run(`${RUN} sh -c 'cat /proc/[0-9]*/cmdline' | grep -ac 's3cre[t]' || true`), "0\n");
  await host.run("! journalctl | grep 's3cre[t]'");
  match(await failure(host, `runuser -u nobody -- ${RUN} true`), /^Only root can run/);
}

async function exitCodes(host: BootedDebian): Promise<void> {
  const cases = { "exit 7": 7, "kill $$": 143, "kill -9 $$": 137, "kill -INT $$": 130, "exec nothing": 127 };
  for (const [script, code] of Object.entries(cases)) {
    equal((await host.try(`${RUN} sh -c ${quoted(script)}`)).code, code, script);
  }
  equal(await host.run("systemctl -q --failed"), "");
}

/** Runs a command at a terminal, and types these keys once the screen has `ready`. @returns the screen. */
async function atTerminal(host: BootedDebian, command: string, keys = ""): Promise<string> {
  await host.run(`rm -f /root/screen; {
    until grep -qs '^.*ready.$' /root/screen; do sleep 0.2; done; printf ${quoted(keys)}
    until grep -qs '^code' /root/screen; do sleep 0.2; done; } |
    SHELL=/bin/bash script -qfc ${quoted(`trap : INT; ${command}; printf '\\ncode %s\\n' $?`)} /root/screen`);
  return (await host.run("tail -n +2 /root/screen")).replaceAll("\r", "");
}

async function terminals(host: BootedDebian): Promise<void> {
  const streams = `sh -c 'readlink /proc/$$/fd/0 /proc/$$/fd/1 /proc/$$/fd/2 | xargs; echo ready >&2'`;
  const [, roots, own] = /^(\S+)\n(\S+) \2 \2$/m.exec(await atTerminal(host, `tty; ${RUN} ${streams}`)) ?? [];
  ok(own?.startsWith("/dev/pts/") && own !== roots, `${roots} ${own}`);
  for (const redirection of ["| cat", "</dev/null"]) {
    match(await atTerminal(host, `${RUN} ${streams} ${redirection}`), /^\/dev\/null pipe:\S+ pipe:\S+$/m);
  }
  const typed = "echo is $SECRET_KEY; exit 5\\n";
  match(await atTerminal(host, `echo ready; ${RUN}`, typed), /is s3cret\n[^]*^code 5$/m);
}

async function signals(host: BootedDebian): Promise<void> {
  const slow = "sh -c 'echo ready; exec sleep 999'";
  const isGone = "! pgrep -u app-shop -xf 'sleep 999'";
  for (const pipe of ["", "| cat"]) {
    match(await atTerminal(host, `${RUN} ${slow} ${pipe}`, "\\003"), /^code 130$/m);
    await host.run(isGone);
  }
  const signalled = (prefix: string, signals: string) =>
    host.try(`${prefix} ${RUN} ${slow} >/dev/null 2>&1 & until ! (${isGone}) >/dev/null; do sleep 0.2; done
      for signal in ${signals}; do kill -s $signal $!; sleep 1; done; wait $!`);
  equal((await signalled("", "HUP")).code, 129);
  equal((await signalled("nohup", "HUP TERM")).code, 143);
  await host.run(isGone);
}

async function deploymentsMeanwhile(host: BootedDebian): Promise<void> {
  const running = host.try(`${RUN} sleep 999`);
  await host.untilSucceeds("pgrep -u app-shop -xf 'sleep 999'");
  await host.run("serf app add shop web=8080/");
  for (const version of ["v2", "v3", "v4"]) await deploy(host, version, WEB, "-keep-files");
  equal(await host.run(`ls ${ROOT}/versions | xargs`), "1 2 3 4\n");
  await host.run("serf app remove shop && ! pgrep -u app-shop");
  equal((await running).code, 143);
}
