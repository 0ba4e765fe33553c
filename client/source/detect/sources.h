/* sources - a bounded look at an app's own source code, without its packages, tests and tools. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SOURCES_H
#define FLY_CLIENT_SOURCE_DETECT_SOURCES_H

#include <stdbool.h>

/* `path` is relative to the app's directory, and has only letters, digits and "._-/". `text` is the
 * start of a source file, or NULL for a directory. Files in upper directories come first. */
typedef void sources_visit(void *user, const char *path, const char *text);

/* `endings` selects the files, such as ".js .ts". */
void sources_walk(const char *folder, const char *endings, sources_visit *visit, void *user);
/* Whether the text contains one of these parts, which | separates. */
bool sources_contain(const char *text, const char *parts);

/* Whether the app's .gitignore lists the top-level directory `name` as a whole. */
bool sources_git_ignores(const char *folder, const char *name);
/* Whether the directory has a file whose purpose is to keep an empty directory in git. */
bool sources_has_placeholder(const char *folder, const char *directory);

#endif
