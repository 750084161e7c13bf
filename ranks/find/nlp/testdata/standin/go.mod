module github.com/james-bowman/nlp

go 1.27.0

require gonum.org/v1/gonum v0.18.0
