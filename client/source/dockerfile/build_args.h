/*
 * build_args - passes build arguments through the builder's environment, where no list of processes
 * shows their values.
 *
 * An argument whose own name does not fit there travels under an alias, FLYLIGHT_ARG_…, and the
 * builder gets a Dockerfile in which the argument's ARG takes its value from that alias.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_ARGS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_ARGS_H

#include <jansson.h>
#include <stdbool.h>

struct build_args {
    json_t *given;    /* as in struct dockerfile_build */
    bool aliases_all; /* the source must not choose any variable of the builder's environment */
};

/* The builder's variables, as an object of strings that the caller owns. The builder needs
 * --build-arg with the name of each. */
json_t *build_args_variables(const struct build_args *args);
/* This process's environment with those variables, as an array of NAME=VALUE that the caller owns.
 */
json_t *build_args_environment(const struct build_args *args);
/* The Dockerfile for the builder, which the caller frees. */
char *build_args_declare_aliases(const struct build_args *args, const char *text);

#endif
