package main

import "halorun/cmd/halorun/cmdline"

// howTos returns the commands for everyday tasks. They are the examples of the man page, and 'halorun help' searches
// their descriptions, which therefore have the words that users know from other programs.
func howTos() []cmdline.Row {
	return rows(
		"halorun run photo.heic photo.jpg --quality 85",
		"Convert or compress an image to another format; OUTPUT's name chooses it",
		"halorun run photos/ small/ thumbnail:fit=1600x1600 --format jpg",
		"Shrink or convert a whole folder or directory in a batch",
		"halorun run photo.jpg public.jpg --strip --profile srgb",
		"Remove EXIF and other metadata; --strip=gps removes only the location",
		"halorun run logo.png logo.jpg --background white",
		"Flatten transparency (alpha) onto a background",
		"halorun run in.tif out.tif --depth 8\nhalorun run in.tif out.png --scale auto",
		"Convert 16 bits or floats to 8 bits (uint8, byte): from the whole range of the type, or stretched for display",
		"halorun run in.tif out.tif median:size=3 --keep-all",
		"Filter, and keep 16 bits, alpha, nodata and all planes",
		"halorun run in.tif out.tif tophat:size=51 --keep-all",
		"Subtract or remove an uneven background, much like a rolling ball; the size must exceed that of the objects",
		"halorun info --stats in.tif",
		"Show size, metadata and statistics: minimum, maximum, mean and percentiles of the histogram",
		"halorun run stack.ome.tif top.ome.tif --project max --keep-all",
		"Make the maximum intensity projection (MIP) of a z-stack",
		"halorun run image.ome.tif dapi.tif --bands 1 --keep-all",
		"Split channels, or extract a band: one command for each",
		"halorun run stack.tif planes/ --page all --keep-all",
		"Split a stack into a file for each plane, page, slice or frame",
		"halorun run channels/ image.ome.tif --stack c\nhalorun run slices/ volume.ome.zarr --stack z",
		"Merge or combine the files of a folder as the channels or bands of one image, or as a z-stack",
		"halorun run dapi.tif cells.tif blur:size=5 otsu components:min-area=20 --table cells.csv",
		"Segment and count cells, nuclei, particles or other bright objects: the table has a row for each",
		"halorun measure image.ome.tif cells.tif cells.csv",
		"Measure area and intensity of all channels under each cell of a mask (regionprops, zonal statistics)",
		"halorun run slide.svs cells.ome.zarr python:file=@model.py,halo=64,returns=labels",
		"Segment a slide with your own function or model, such as Cellpose or StarDist",
		"halorun run slide.svs slide.ome.zarr\nhalorun run slide.svs slide.dzi",
		"Convert a slide to a pyramid: OME-Zarr, or Deep Zoom tiles for the web",
		"halorun run map.tif cog.tif --format cog",
		"Write a Cloud Optimized GeoTIFF (COG), with tiles and overviews",
		"halorun run scene.tif ndvi.tif 'calc:expr=(b8-b4)/(b8+b4)'\nhalorun run B04.tif ndvi.tif --with nir=B08.tif 'calc:expr=(nir-b1)/(nir+b1)'",
		"Compute NDVI or other band math, from one file or from a file for each band",
		"halorun run scene.tif rgb.png --bands 4,3,2 --scale auto",
		"Make a true colour or false colour RGB composite of three bands",
		"halorun run dem.tif dx.tif cast:type=float32 conv:kernel=sobel-x\n"+
			"halorun run dem.tif shade.tif --with dx=dx.tif cast:type=float32 conv:kernel=sobel-y "+
			"'calc:expr=max(0,(dx+b1+sqrt(2)*8*30)/2/hypot(hypot(dx,b1),8*30))'",
		"Compute the hillshade of a DEM (terrain, elevation), from 0 to 1, lit from the north-west; replace 30 by the size of a pixel in metres",
		"halorun run dem.tif dx.tif cast:type=float32 conv:kernel=sobel-x\n"+
			"halorun run dem.tif slope.tif --with dx=dx.tif cast:type=float32 conv:kernel=sobel-y 'calc:expr=atan2(hypot(dx,b1),8*30)*57.29578'",
		"Compute the slope of a DEM (terrain, elevation) in degrees; replace 30 by the size of a pixel in metres",
		"gdalwarp -of VRT -t_srs EPSG:3857 a.tif b.tif both.vrt\nhalorun run both.vrt mosaic.tif --reader gdal --format cog",
		"Reproject maps to another CRS or SRS, or merge them into a mosaic; this needs GDAL",
		"cat a.png | halorun run - - gray --format png > b.png",
		"Convert an image to grey in a pipeline",
		"halorun run --hostfile hosts.txt in.tif out.tif blur edges",
		"Run on many hosts",
		"srun -n 32 halorun run --cluster auto in.tif out.tif blur edges",
		"Run under Slurm; mpirun works alike",
		"halorun run --print-job -n 8 in.tif out.tif blur > job.yaml\nhalorun run --job job.yaml",
		"Save a job to a file and run it",
		"halorun index photos/ photos.index\nhalorun find photos.index query.jpg",
		"Find copies or duplicates of an image, and similar images",
	)
}
