/* thin - what commands say when a thin volume is given a size. */
#ifndef FLY_CLIENT_LIB_VOLUME_THIN_H
#define FLY_CLIENT_LIB_VOLUME_THIN_H

/* A format that takes the volume's name, and its present size as text. */
#define THIN_VOLUME_NOTE                                                                           \
    "volume '%s' was created without a size, and stays thin: it can hold up to %s, and reserves "  \
    "no space. For a fixed size, export the volume, and import it with --size"

#endif
