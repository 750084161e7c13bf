// Package xmltext edits XML as text, so that untouched parts keep their bytes.
//
// Parse finds the elements, the methods of Node return edits, and Edited applies them. The text may
// have any encoding that includes ASCII.
package xmltext
