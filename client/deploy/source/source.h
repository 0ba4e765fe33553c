/*
 * source - where the app is that `flyrpc deploy` was pointed at: a folder, a git repository,
 * or an image.
 */
#ifndef FLY_CLIENT_DEPLOY_SOURCE_SOURCE_H
#define FLY_CLIENT_DEPLOY_SOURCE_SOURCE_H

#include "client/cli/command.h"
#include "client/deploy/kept/origin.h"
#include "client/source/detect/app.h"
#include "client/source/files/context.h"
#include "client/workload/variables.h"
#include "proto/model/git_source.h"
#include "proto/model/placement.h"
#include "proto/model/workload.h"

#define DEPLOY_PUSH_ORIGIN "a git push"

enum deploy_kind { DEPLOY_FOLDER, DEPLOY_IMAGE };

struct deploy_source {
    enum deploy_kind kind;
    const char *path;         /* of the folder or the image's file, or the image's name */
    const char *top;          /* `path` before the deploy enters a subdirectory; may be NULL */
    bool is_copy;             /* the folder is a clone or an unpacked archive */
    char name[FLY_NAME_SIZE]; /* for the app, made from it */
    char origin[ORIGIN_SIZE];
    char repository[ORIGIN_SIZE]; /* of a git checkout: its remote and the path in it; else "" */
    char commit[WORKLOAD_SOURCE_MAX + 1]; /* the last one, as people call it; "": to be asked */
    const char *lacks;                    /* as placeholders_warn returns it */
    char hash[GIT_COMMIT_SIZE];           /* of `commit`; "": unknown */

    /* Only a clone has these. */
    const char *url;       /* without a password */
    const char *login_url; /* as the user gave it, if it has a login; else NULL */
    const char *head;      /* see client/source/files/git_head.h */
    bool has_submodules;   /* they were cloned too */

    /* deploy_source_survey fills these. */
    struct context context;
    json_t *survey;   /* see context_survey; NULL: the app is an image */
    json_t *left_out; /* see secret_files_withhold; may be NULL */
    json_t *build_args;
    const char *build_target; /* NULL: the last stage */

    /* runtime_generate fills these. */
    const char *generated;  /* the text of a Dockerfile; NULL: none was generated */
    json_t *generated_args; /* as in struct dockerfile_build */
    const char *runtime;    /* its images, and why the app needs them */

    json_t *builder; /* for --plan, as builder_describe returns it; NULL: nothing is built */
};

/* What a word of the command line means. A repository is cloned into a folder that goes with the
 * process; `branch` is one of it, or NULL. Calls command_usage if it is nothing. */
void deploy_source_find(struct deploy_source *source, const char *word, const char *branch);
/* Clones a repository with the user's own access, into a folder that goes with the process. `here`:
 * the word is a local path. Calls command_usage if git fails. */
const char *deploy_source_clone(const char *word, bool here, const char *branch);
/* Like deploy_source_find, for an https address that somebody else gave: a VM clones it, without
 * anybody's access, and nothing is read here but what came. A failure ends the process. */
void deploy_source_isolated(struct deploy_source *source, struct command *command, const char *word,
                            const char *branch);
/* A stranger's unpacked archive, or the name of a registry image. An archive gives the app no name.
 */
void deploy_source_given(struct deploy_source *source, const char *word, enum deploy_kind kind);
/* Whether everybody may read it by that address: https, and no password in it. */
bool deploy_source_is_open(const char *word);
/* What it is, for people: of a git repository its last commit. `hash` gets that commit's hash if
 * the files are exactly the commit's, and is empty otherwise. */
void deploy_source_tell(const struct deploy_source *source,
                        char out[static WORKLOAD_SOURCE_MAX + 1],
                        char hash[static GIT_COMMIT_SIZE]);
/* Creates an empty directory that goes with the process. */
const char *deploy_source_make_directory(void);
/* Adds the value of a --build-arg to *args, which may be NULL at first. */
void deploy_source_take_build_arg(json_t **args, const char *text);
/* Whether the folder is a copy that has only the files of a commit. */
bool deploy_source_is_commit(const struct deploy_source *source);
/* Determines the build settings, and the files to upload or build. Adds warnings to the app's
 * notes. `without`: as in struct context. A static site leaves out the files that supplied
 * `variables`. May call command_usage. */
void deploy_source_survey(struct deploy_source *source, struct app *app, const json_t *options,
                          json_t *build_args, const char *const *without,
                          const struct variables *variables);
/* Adds that result to the JSON of --plan, or prints it if `plan` is NULL. */
void deploy_source_put_plan(const struct deploy_source *source, json_t *plan);

#endif
