/* recipe_parts - what a language adds to a generated Dockerfile. */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_RECIPE_PARTS_H
#define FLY_CLIENT_SOURCE_RUNTIME_RECIPE_PARTS_H

#include "client/source/runtime/recipe.h"

typedef void recipe_part(const struct recipe *recipe, FILE *out);

/* Each function may be NULL. They are called in this order. */
struct recipe_language {
    recipe_part *builder; /* names the image that builds; NULL: the runtime's own */
    recipe_part *base;    /* instructions for the build and for the app */
    recipe_part *early;   /* before the app's files are copied, so that edits keep these layers */
    recipe_part *install; /* before the steps for Node.js and Python */
    recipe_part *build;   /* after them; a site generator writes to /site */
    recipe_part *runner;  /* names the image that runs the app; NULL: the stage `base` */
    recipe_part *prepare; /* before the build's result is copied, so that edits keep these layers */
    recipe_part *finish;  /* after the build's result is copied */
    const char *owner;    /* of the app's files; NULL: root */
    const char *entrypoint; /* a program that runs its arguments; NULL: env */
};

/* All members are NULL for an app that needs only the steps that a host would run. */
const struct recipe_language *recipe_language(enum app_language language);
extern const struct recipe_language recipe_php;

/* Writes RUN for shell commands, which may contain line breaks. */
void recipe_run(FILE *out, const char *commands);
/* Writes COPY for those of the files that the build gets. NULL ends `names`. */
void recipe_copy_files(const struct recipe *recipe, FILE *out, const char *const *names);
/* Writes an instruction such as CMD, with an array that runs `commands` in `shell`. */
void recipe_put_shell(FILE *out, const char *instruction, const char *shell, const char *commands);

#endif
