package function

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A session passes tables to a plan as a single parameter. The encoding has the numbers of rows and columns, the end
// of each cell, and the texts of all cells. The highest bit of the end marks a null.

const (
	tableHead = 8
	nullCell  = 1 << 31
)

// Table encodes rows of equal length as one value.
func Table(rows [][]value.Value) value.Value {
	width := 0
	if len(rows) > 0 {
		width = len(rows[0])
	}
	head := binary.BigEndian.AppendUint32(nil, uint32(len(rows)))
	head = binary.BigEndian.AppendUint32(head, uint32(width))
	var cells strings.Builder
	for _, r := range rows {
		for _, v := range r {
			end := uint32(0)
			if v.IsNull() {
				end = nullCell
			} else {
				cells.WriteString(v.String())
			}
			head = binary.BigEndian.AppendUint32(head, end|uint32(cells.Len()))
		}
	}
	return value.NewText(string(head) + cells.String())
}

// tableSize returns the numbers of rows and columns.
func tableSize(table string) (rows, width int, err error) {
	if len(table) >= tableHead {
		rows, width = int(binary.BigEndian.Uint32([]byte(table[:4]))), int(binary.BigEndian.Uint32([]byte(table[4:8])))
	}
	if len(table) < tableHead || rows < 0 || width < 0 || rows > len(table) || width > len(table) || len(table) < tableHead+4*rows*width {
		return 0, 0, sqlstate.New(sqlstate.DataCorrupted, "malformed table of a session")
	}
	return rows, width, nil
}

// tableCell returns a cell by its row and column from 0, null if there is none.
func tableCell(table string, row, column int) (value.Value, error) {
	rows, width, err := tableSize(table)
	if err != nil || row < 0 || row >= rows || column < 0 || column >= width {
		return value.Value{}, err
	}
	at := tableHead + 4*(row*width+column)
	begin, end := uint32(0), binary.BigEndian.Uint32([]byte(table[at:at+4]))
	if row+column > 0 {
		begin = binary.BigEndian.Uint32([]byte(table[at-4:at])) &^ nullCell
	}
	if end&nullCell != 0 {
		return value.Value{}, nil
	}
	texts := table[tableHead+4*rows*width:]
	if begin > end || int(end) > len(texts) {
		return value.Value{}, sqlstate.New(sqlstate.DataCorrupted, "malformed table of a session")
	}
	return value.NewText(texts[begin:end]), nil
}

// lookupSetting implements current_setting. Its arguments are a table of names and values, the name, and missing_ok. An
// unknown name is an error, or null with missing_ok.
func lookupSetting(a args) (value.Value, error) {
	rows, _, err := tableSize(a[0].Text())
	name := strings.ToLower(a[1].Text())
	for i := range rows {
		if v, err := tableCell(a[0].Text(), i, 0); err != nil || strings.ToLower(v.Text()) == name {
			if err == nil {
				v, err = tableCell(a[0].Text(), i, 1)
			}
			return v, err
		}
	}
	if err == nil && !a[2].Bool() {
		err = sqlstate.New(sqlstate.UndefinedObject, "unrecognized configuration parameter %q", a[1].Text())
	}
	return value.Value{}, err
}

// The names of the functions by which plans read such tables. They contain a blank, so no statement can call them.
const (
	Cell    = "cell of"
	Rows    = "rows of"
	Setting = "setting of"
	// SetConfig changes a setting of the session, which computes it.
	SetConfig = "set_config"
	// Notify sends a notification with the commit.
	Notify = "pg_notify"
)

var sessionTableFunctions = slices.Concat(sizeFunctions, monitoringFunctions, []Scalar{
	{Name: Cell, Args: kind{text, value.Int8, value.Int8}, Result: text, call: func(a args) (value.Value, error) {
		return tableCell(a[0].Text(), int(a[1].Int()), int(a[2].Int()))
	}},
	{Name: Rows, Args: kind{text}, Result: value.Int8, call: func(a args) (value.Value, error) {
		rows, _, err := tableSize(a[0].Text())
		return value.NewInt(value.Int8, int64(rows)), err
	}},
	{Name: Setting, Args: kind{text, text, value.Bool}, Result: text, call: lookupSetting},
	{Name: SetConfig, Args: kind{text, text, value.Bool}, Result: text, Nulls: true, Volatile: true, Session: true},
	{Name: Notify, Args: kind{text, text}, Result: text, OID: typeVoid, Nulls: true, Volatile: true, Session: true},
})
