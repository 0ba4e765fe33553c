/* flyrpc images cache - lists and deletes the caches of builds on hosts. */
#ifndef FLY_CLIENT_COMMAND_VM_IMAGES_CACHE_H
#define FLY_CLIENT_COMMAND_VM_IMAGES_CACHE_H

int images_cache(int argc, char **argv);

#endif
