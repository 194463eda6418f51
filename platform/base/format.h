#pragma once
// The machinery behind std::format is compiled once, in format.cpp. Otherwise every file that
// formats anything compiles it again, which is a third of the time of a whole build. The
// precompiled headers include this; nobody else has to.

#include <format>

#if _GLIBCXX_RELEASE == 14  // the name is that library's own
extern template class std::__format::_Formatting_scanner<std::__format::_Sink_iter<char>, char>;
#endif
