/*
 * recipe - writes the Dockerfile of an app that has none.
 *
 * The stage `build` runs the steps that a host would run. The last stage takes only the app's files
 * from it, so the build's variables and registry settings are not in the image.
 */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_RECIPE_H
#define FLY_CLIENT_SOURCE_RUNTIME_RECIPE_H

#include <stdio.h>

#include "client/source/files/ignore.h"
#include "client/source/runtime/needs.h"

struct recipe {
    const struct app *app;
    const char *folder;
    const struct ignore *ignore;
    char tags[APP_LANGUAGES][VERSION_TAG_SIZE]; /* "": the app does not use the runtime */
    json_t *arguments;                          /* object: its keys are declared with ARG */
    const char *setup; /* shell commands that run before the steps; NULL: none */
    json_t *volumes;   /* array: the paths of the app's volumes; may be NULL */
    bool has_redis;    /* a variable or a link gives the app a Redis server */
};

/* The caller frees the text. */
char *recipe_write(const struct recipe *recipe);
/* The official image of a runtime that the recipe uses. */
void recipe_image(const struct recipe *recipe, enum app_language language,
                  char out[static APP_WORD_SIZE]);
/* Top-level names of local build results, which the image makes for itself. NULL comes last. */
const char *const *recipe_without(const struct app *app, const char *folder);

#endif
