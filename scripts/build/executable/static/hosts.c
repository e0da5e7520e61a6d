/*
 * Makes a static executable use every line of /etc/hosts that has a name. glibc uses only the first line unless
 * host.conf says "multi on". Most distributions set that, but images for Go or musl programs don't have the file.
 */
#include <netdb.h>
#include <netinet/in.h>
#include <nss.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* glibc has no header for these internal functions. The first reads host.conf, once per process. */
extern void _res_hconf_init(void);
extern nss_gethostbyname4_r _nss_files_gethostbyname4_r;

extern char **environ;

static bool lacks_host_conf;

/* Must run before the first lookup, and before there are other threads. */
void use_all_lines_of_hosts(void) {
  lacks_host_conf = !getenv("RESOLV_HOST_CONF") && !getenv("RESOLV_MULTI") && access("/etc/host.conf", F_OK) != 0;
  if (!lacks_host_conf) return;
  /* setenv adds the variable to a copy of the environment, so child processes never see it. */
  char **original = environ;
  setenv("RESOLV_MULTI", "on", 0);
  _res_hconf_init();
  environ = original;
}

static bool has_address(const struct addrinfo *entry, const struct gaih_addrtuple *line) {
  if (entry->ai_family != line->family) return false;
  if (line->family == AF_INET) return !memcmp(&((struct sockaddr_in *)entry->ai_addr)->sin_addr, line->addr, 4);
  return !memcmp(&((struct sockaddr_in6 *)entry->ai_addr)->sin6_addr, line->addr, 16);
}

/* Puts the entries in the order of their lines. The runtime asks for one socket type, so each address has one entry. */
static void sort_by_lines(struct addrinfo **list, const struct gaih_addrtuple *line) {
  for (; line; line = line->next) {
    struct addrinfo **link = list;
    while (*link && !has_address(*link, line)) link = &(*link)->ai_next;
    if (!*link) continue;
    struct addrinfo *entry = *link;
    *link = entry->ai_next;
    entry->ai_next = *list;
    *list = entry;
    list = &entry->ai_next;
  }
}

/*
 * glibc sorts the addresses, and prefers loopback, for example. That would change what `-bind=NAME` means on a host
 * where only the first line used to count, so this function restores the order of the file.
 */
int static_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **list) {
  int result = getaddrinfo(name, service, hints, list);
  if (result != 0 || !lacks_host_conf || !name || !(*list)->ai_next) return result;
  /* Holds hundreds of lines. With more, glibc's order remains. */
  char buffer[32 * 1024];
  struct gaih_addrtuple *lines = NULL;
  int error, host_error;
  enum nss_status status = _nss_files_gethostbyname4_r(name, &lines, buffer, sizeof buffer, &error, &host_error, NULL);
  if (status == NSS_STATUS_SUCCESS) sort_by_lines(list, lines);
  return 0;
}
