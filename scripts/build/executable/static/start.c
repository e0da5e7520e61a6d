/* Starts Deno's runtime in a static executable, and stands in for the dynamic loader. See link.ts. */
#include <errno.h>
#include <nss.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

typedef void Initializer(int, char **, char **);
typedef void Finalizer(void);
struct function {
  const char *name;
  void *address;
};

/* linker_inputs.ts defines these symbols. */
extern _Noreturn void runtime_entry(void);
extern Initializer runtime_init, *const runtime_init_array[], *const runtime_init_array_end[];
extern Finalizer runtime_fini, *const runtime_fini_array[], *const runtime_fini_array_end[];
extern char runtime_relro[], runtime_relro_end[];
extern const struct function lookup_table[];

/* hosts.c defines this function. */
extern void use_all_lines_of_hosts(void);

extern char **environ;

static int argument_count;
static char **arguments;
static __thread const char *last_error;

/* Overrides nsswitch.conf. Only these name services are built into glibc. */
static void use_built_in_name_services(void) {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("passwd", "files");
  __nss_configure_lookup("group", "files");
  __nss_configure_lookup("services", "files");
}

/* Makes the runtime's relocated constants, such as its function tables, read-only. */
static void protect_relocated_data(void) {
  uintptr_t page_mask = -(uintptr_t)getpagesize();
  uintptr_t start = (uintptr_t)runtime_relro & page_mask;
  uintptr_t end = (uintptr_t)runtime_relro_end & page_mask;
  if (end > start && mprotect((void *)start, end - start, PROT_READ) != 0) abort();
}

int main(int argc, char **argv) {
  use_built_in_name_services();
  use_all_lines_of_hosts();
  protect_relocated_data();
  argument_count = argc;
  arguments = argv;
  runtime_entry();
}

/* runtime_entry calls this function. A stripped runtime reveals the address of its `main` in no other way. */
void static___libc_start_main(int (*runtime_main)(int, char **, char **)) {
  /* Finalizers must run in reverse order, which is what atexit does. */
  atexit(runtime_fini);
  for (Finalizer *const *f = runtime_fini_array; f < runtime_fini_array_end; f++) atexit(*f);
  runtime_init(argument_count, arguments, environ);
  for (Initializer *const *f = runtime_init_array; f < runtime_init_array_end; f++) {
    (*f)(argument_count, arguments, environ);
  }
  exit(runtime_main(argument_count, arguments, environ));
}

/* Deno.dlopen can "open" the C library at any path, and gets the built-in one. */
const void *static_dlopen(const char *path, int flags) {
  const char *name = path ? strrchr(path, '/') : NULL;
  if (name && strcmp(name, "/libc.so.6") == 0) return lookup_table;
  last_error = "a static executable cannot load libraries";
  return NULL;
}

void *static_dlsym(void *library, const char *name) {
  for (const struct function *f = lookup_table; f->name; f++) {
    if (strcmp(f->name, name) == 0) return f->address;
  }
  last_error = "the function is not part of this static executable";
  return NULL;
}

const char *static_dlerror(void) {
  const char *text = last_error;
  last_error = NULL;
  return text;
}

int static_dlclose(void *library) { return 0; }

/* glibc loads its plugins, such as character sets, with this function. They would bring in the host's C library. */
void *__wrap___libc_dlopen_mode(const char *path, int flags) { return NULL; }

/* Older container runtimes answer clone3 with EPERM, but glibc falls back to clone only after ENOSYS. */
int __wrap___clone3(void) {
  errno = ENOSYS;
  return -1;
}
