#include "platform/base/format.h"

#if _GLIBCXX_RELEASE == 14
template class std::__format::_Formatting_scanner<std::__format::_Sink_iter<char>, char>;
#endif
