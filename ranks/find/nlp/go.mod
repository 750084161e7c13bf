module halorun/ranks/find/nlp

go 1.27.0

require (
	github.com/james-bowman/nlp v0.0.0-20210511120306-26d441fa0ded
	gonum.org/v1/gonum v0.18.0
	halorun v0.0.0
)

replace halorun => ../../..
