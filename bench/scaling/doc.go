// Package scaling measures how the time of a job depends on the number of ranks, and forecasts the
// time for many more ranks.
//
//	Plan ──► Measure: rounds of real jobs ──► Study ──► tables, JSON, CSV, plots, page
//	                                            │
//	                        empty jobs, links ──┴──► Model: forecast
//
// In strong scaling all numbers of ranks compute the same image. In weak scaling the image
// grows with the number of ranks.
//
// Karp-Flatt: A. H. Karp and H. P. Flatt, “Measuring parallel processor performance”, CACM 33(5),
// 1990. Scaled speed-up: J. L. Gustafson, “Reevaluating Amdahl's law”, CACM 31(5), 1988. Network:
// R. W. Hockney, “The communication challenge for MPP”, Parallel Computing 20(3), 1994.
package scaling
