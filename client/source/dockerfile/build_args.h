/*
 * build_args - passes build arguments through the builder's environment, where no list of processes
 * shows their values.
 *
 * An argument whose own name does not fit there travels under an alias, FLYLIGHT_ARG_…, and the
 * builder gets a Dockerfile in which the argument's ARG takes its value from that alias. An ONBUILD
 * instruction cannot read an alias, so such an argument has to be on the command line.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_ARGS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_ARGS_H

#include <jansson.h>
#include <stdbool.h>

struct build_args {
    json_t *given;    /* as in struct dockerfile_build */
    bool aliases_all; /* the source must not choose any variable of the builder's environment */
    json_t *inlined;  /* its keys are the arguments on the command line (triggers.h); may be NULL */
};

/* Builders give such an argument to every stage, even without an ARG. */
bool build_args_is_proxy(const char *name);
/* The values by name, as an object of strings that the caller owns. */
json_t *build_args_values(const struct build_args *args);
/* The same for the arguments that have an alias. */
json_t *build_args_list_aliased(const struct build_args *args);
/* The builder's variables, as an object of strings that the caller owns. */
json_t *build_args_variables(const struct build_args *args);
/* The value of each --build-arg for the builder, as an array that the caller owns. */
json_t *build_args_options(const struct build_args *args);
/* This process's environment with those variables, as an array of NAME=VALUE that the caller owns.
 */
json_t *build_args_environment(const struct build_args *args);
/* The Dockerfile for the builder, which the caller frees. */
char *build_args_declare_aliases(const struct build_args *args, const char *text);

#endif
