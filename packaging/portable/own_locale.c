// Gives the static shell the locale C.UTF-8 on a system without glibc's files, such as Alpine. Without
// it, the line editor drops all characters beyond ASCII, and the columns of tables are out of line.
#define _GNU_SOURCE
#include <limits.h>
#include <locale.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

// CHARACTER_TYPES is the path of glibc's file LC_CTYPE.
__asm__(".pushsection .rodata\n"
        "own_locale_start: .incbin \"" CHARACTER_TYPES "\"\n"
        "own_locale_end:\n"
        ".popsection");
extern const char own_locale_start[] __attribute__((visibility("hidden")));
extern const char own_locale_end[] __attribute__((visibility("hidden")));

static bool write_locale(const char *path) {
  FILE *file = fopen(path, "wxe");
  if (file == NULL) return false;
  const bool is_written = fwrite(own_locale_start, own_locale_end - own_locale_start, 1, file) == 1;
  return fclose(file) == 0 && is_written;
}

// Programs that the shell starts must find LOCPATH as it was.
static bool load_locale(const char *folder) {
  const char *value = getenv("LOCPATH");
  char *before = value == NULL ? nullptr : strdup(value);
  const bool is_loaded = setenv("LOCPATH", folder, 1) == 0 && setlocale(LC_CTYPE, "C.UTF-8") != NULL;
  if (before == NULL) {
    unsetenv("LOCPATH");
  } else {
    setenv("LOCPATH", before, 1);
  }
  free(before);
  return is_loaded;
}

// glibc reads locales only from files. It maps them into memory, so they can be removed at once.
static bool load_by_way_of(const char *temporary) {
  char folder[PATH_MAX - 32];
  char locale[PATH_MAX - 16];
  char file[PATH_MAX];
  if (temporary == NULL) return false;
  const int length = snprintf(folder, sizeof folder, "%s/rqlite-XXXXXX", temporary);
  if (length >= (int)sizeof folder || mkdtemp(folder) == NULL) return false;
  snprintf(locale, sizeof locale, "%s/C.UTF-8", folder);
  snprintf(file, sizeof file, "%s/LC_CTYPE", locale);
  const bool is_loaded = mkdir(locale, 0700) == 0 && write_locale(file) && load_locale(folder);
  unlink(file);
  rmdir(locale);
  rmdir(folder);
  return is_loaded;
}

// When the shell asks for this locale later and the system does not have it, this one stays.
__attribute__((constructor)) static void provide_locale(void) {
  if (setlocale(LC_CTYPE, "C.UTF-8") != NULL) return;
  (void)(load_by_way_of(getenv("TMPDIR")) || load_by_way_of("/tmp") || load_by_way_of("/dev/shm"));
}
