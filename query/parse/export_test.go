package parse

// Short decodes a syntax tree from JSON.
var Short = parseJSON
