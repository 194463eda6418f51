# cmake -D SOURCE_DIR=... -D OUTPUT=... -P commit.cmake: writes the source that defines source_commit(). It runs in
# every build, and leaves an unchanged file alone so that nothing is linked again.

set(commit unknown)
if(EXISTS ${SOURCE_DIR}/.git)  # a source archive may lie inside another repository
  execute_process(COMMAND git describe --always --dirty --abbrev=12 --exclude=*
    WORKING_DIRECTORY ${SOURCE_DIR} RESULT_VARIABLE code OUTPUT_VARIABLE described OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(code EQUAL 0)
    set(commit ${described})
  endif()
endif()
configure_file(${SOURCE_DIR}/firmware/management/commit.cpp.in ${OUTPUT} @ONLY)
