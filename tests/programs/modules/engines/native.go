//go:build !nonative

package engines

import _ "example.com/modules/native"
