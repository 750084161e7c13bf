package option

import "strings"

// Decimal removes the leading zeros of a whole number, so that Go does not read 010 as octal.
// Prefixes such as 0x stay.
func Decimal(number string) string {
	digits := strings.TrimLeft(number, "+-")
	sign := number[:len(number)-len(digits)]
	if !strings.HasPrefix(digits, "0") || strings.Trim(digits, "0123456789_") != "" {
		return number
	}
	last := len(digits) - 1
	return sign + strings.TrimLeft(digits[:last], "0_") + digits[last:]
}
