# Labels: unit, sim, fuzz (corpus replay), e2e, lint; heavy and slow: only for `tests/run --ci`.

# fly_test(NAME name COMMAND words... [NEEDS targets...]): add_test, in namespaces of its own. `tests/run` builds only
# the targets that the command names and those in NEEDS. Exit code 77 skips the test, and its last line says why.
function(fly_test)
    cmake_parse_arguments(PARSE_ARGV 0 ARG "" NAME "COMMAND;NEEDS")
    list(POP_FRONT ARG_COMMAND program)
    if(TARGET ${program})
        set(program $<TARGET_FILE:${program}>)
    endif()
    list(TRANSFORM ARG_NEEDS REPLACE ".+" "$<TARGET_FILE:\\0>")
    add_test(NAME ${ARG_NAME} COMMAND ${PROJECT_SOURCE_DIR}/tests/runner/isolate ${program} ${ARG_COMMAND})
    set_tests_properties(${ARG_NAME} PROPERTIES SKIP_RETURN_CODE 77 REQUIRED_FILES "${ARG_NEEDS}")
endfunction()

set(product flynode flyrpc flyagent flykeeper flyinit flylayer flyuseless flysite flyvolume)

# What every test program may use.
add_library(fly_testing INTERFACE)
target_link_libraries(fly_testing INTERFACE fly_wire fly_log fly_options fly_sanitize Threads::Threads m)
target_compile_definitions(fly_testing INTERFACE FLY_SOURCE="${CMAKE_SOURCE_DIR}")
# hundreds of programs: gold links them in a third of the time
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold FLY_HAS_GOLD)
target_link_options(fly_testing INTERFACE $<$<BOOL:${FLY_HAS_GOLD}>:-fuse-ld=gold>)
add_library(fly_everything INTERFACE)
target_link_libraries(fly_everything INTERFACE fly_platform fly_keeper fly_volume_tool fly_commands fly_testing)
include(unit/libraries.cmake)

set(vectors ${CMAKE_CURRENT_SOURCE_DIR}/vectors)
file(GLOB unit_tests CONFIGURE_DEPENDS unit/*/test_*.c unit/*/*/test_*.c)
file(GLOB unit_helpers CONFIGURE_DEPENDS unit/support/oracle_*.c)
add_library(fly_oracles STATIC ${unit_helpers} unit/support/empty.c)
target_link_libraries(fly_oracles PUBLIC fly_slice fly_testing)
foreach(source ${unit_tests})
    get_filename_component(name ${source} NAME_WE)
    string(REGEX REPLACE ".*/([^/]+)/[^/]+$" "\\1" subject ${source})
    add_executable(${name} ${source})
    link_included_libraries(${name} ${source})
    target_link_libraries(${name} PRIVATE fly_testing PkgConfig::CMOCKA)
    target_compile_definitions(${name} PRIVATE FLY_VECTORS="${vectors}"
        FLY_BINARY="${CMAKE_BINARY_DIR}")
    # the test's own code is not worth optimising, and compiles in half the time
    target_compile_options(${name} PRIVATE -O0)
    fly_test(NAME unit.${subject}.${name} COMMAND ${name})
    # cmocka goes on after a failure, and the threads that the failed test left would hang the next
    set_tests_properties(unit.${subject}.${name} PROPERTIES LABELS unit ENVIRONMENT CMOCKA_TEST_ABORT=1)
endforeach()
set_tests_properties(unit.slice.test_journal unit.slice.test_journal_disk unit.slice.test_segment
    PROPERTIES COST 50)
set_tests_properties(unit.slice.test_segment PROPERTIES LABELS "unit;slow") # flips every bit of a log
foreach(name admin cli hostile image_run program rpc reserve vm_word)
    add_dependencies(test_client_${name} flyrpc)
endforeach()
add_dependencies(test_agent flykeeper flyinit flyuseless)
add_dependencies(test_agent_layers flylayer)
add_dependencies(test_volumes flylayer)
target_link_options(test_file PRIVATE
    LINKER:--wrap=openat,--wrap=read,--wrap=write,--wrap=pwrite,--wrap=fsync,--wrap=close,--wrap=renameat)
target_link_options(test_late_file PRIVATE LINKER:--wrap=fsync)
target_link_libraries(test_nbd_server PRIVATE fly_stream nbd)
foreach(name test_client_image test_client_image_run test_client_unpack) # which write archives
    target_link_libraries(${name} PRIVATE PkgConfig::ARCHIVE)
endforeach()

# Every decoder has a target; without libFuzzer it replays its committed corpus.
file(GLOB fuzz_targets CONFIGURE_DEPENDS fuzz/fuzz_*.c)
add_library(fly_replay OBJECT fuzz/replay.c)
target_link_libraries(fly_replay PRIVATE fly_options fly_sanitize)
foreach(source ${fuzz_targets})
    get_filename_component(name ${source} NAME_WE)
    string(REPLACE "fuzz_" "" short ${name})
    if(FLY_FUZZ)
        add_executable(${name} ${source})
        target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    else()
        add_executable(${name} ${source} $<TARGET_OBJECTS:fly_replay>)
    endif()
    target_link_libraries(${name} PRIVATE fly_everything)
    # the same target under a driver for very many inputs (tests/fuzz/mill.c)
    add_executable(mill_${short} EXCLUDE_FROM_ALL ${source} fuzz/mill.c)
    target_link_libraries(mill_${short} PRIVATE fly_everything)
    fly_test(NAME fuzz.${short}
        COMMAND ${name} -runs=0 ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${short})
    set_tests_properties(fuzz.${short} PROPERTIES LABELS fuzz)
endforeach()

file(GLOB sim_sources CONFIGURE_DEPENDS sim/launch/*.c)
if(sim_sources)
    add_executable(sim_run ${sim_sources})
    target_link_libraries(sim_run PRIVATE fly_oracles fly_everything)
endif()
foreach(folder unit/plugin unit/example unit/interop sim/launch sim/homes sim/retirement sim/apps sim/services sim/domains sim/gossip
    sim/etcd_log sim/standby sim/failover sim/keys sim/cluster_file sim/rows sim/line bench e2e model lint)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
        add_subdirectory(${folder})
    endif()
endforeach()

# Every test of this preset has these suppressions; a race of our own must still be seen.
if(FLY_SANITIZE STREQUAL "thread")
    add_executable(planted_race tsan/planted_race.c)
    target_link_libraries(planted_race PRIVATE fly_everything)
    fly_test(NAME unit.planted_race COMMAND planted_race)
    set_tests_properties(unit.planted_race PROPERTIES LABELS unit
        ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp"
        PASS_REGULAR_EXPRESSION "data race .*planted_race")
endif()
